# userspace/cluster/leaderless/replica.cpp: a timestamp in the future is never corrected
# found: leaderless_simulator_test
/^Result<> Replica::correct_timestamps(/,/^}/s/!known_.contains(version.id)/true/
