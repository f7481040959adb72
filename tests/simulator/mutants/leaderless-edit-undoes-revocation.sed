# userspace/cluster/leaderless/version.cpp: a later edit wins over a revocation
# found: leaderless_simulator_test
s/outranks(version, \*winner)/version.stamp_ms > winner->stamp_ms/
