# userspace/cluster/leaderless/version.cpp: a later default replaces a write
# found: leaderless_simulator_test
s/return outranks(a, b);/return a.stamp_ms > b.stamp_ms;/
