# userspace/store/consensus/driver.cpp: term and vote are written only where entries are
# found: directed_test, 1 seeds
s/if (ready.entries.empty() && hard.term == durable.term && hard.vote == durable.vote)/if (ready.entries.empty())/
