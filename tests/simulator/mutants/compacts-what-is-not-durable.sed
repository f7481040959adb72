# userspace/store/consensus/driver.cpp: the log is compacted before the machine is durable
# found: 27 seeds
/^Result<> Driver::State::compact()/,/^}/s/if (auto durable = machine.make_durable(); !durable)/if (Result<> durable; !durable)/
