# userspace/store/consensus/driver.cpp: U1 off: a configuration takes effect before the commit index is on disk
# found: directed_test, 11 seeds
s/if (log.hard_state().commit < entry.index)/if (false)/
