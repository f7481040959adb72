# userspace/cluster/leaderless/replica.cpp: a write that the disk refused stays in memory
# found: leaderless_simulator_test
/^Result<> Replica::apply(/,/^}/s/^\telse$/\telse if (false)/
