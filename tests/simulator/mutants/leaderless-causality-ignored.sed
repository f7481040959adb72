# userspace/cluster/leaderless/version.cpp: a write does not replace the versions that its writer had seen
# found: leaderless_simulator_test
s/return a.follows(b);/return false;/
