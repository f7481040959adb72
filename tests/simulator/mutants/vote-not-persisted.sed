# userspace/store/consensus/driver.cpp: the vote stays in memory
# found: directed_test, 12 seeds
s/^\thard = next;$/&\n\thard.vote = 0;/
