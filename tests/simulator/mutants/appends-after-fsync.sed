# userspace/store/consensus/driver.cpp: the followers get an entry only after the leader's fsync
# found: directed_test
s/if (!ready.messages_wait)/if (false)/
