# userspace/store/consensus/driver.cpp: U7 late: the core is told that the turn is done in which it was removed
# found: directed_test, 171 seeds
s/if (must_leave_office())/if (false)/
