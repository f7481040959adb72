# userspace/store/consensus/driver.cpp: U7 late: the core advances past the round that removed the leader
# found: directed_test, 171 seeds
s/if (must_leave_office())/if (false)/
