# userspace/cluster/leaderless/version.cpp: the earlier of two concurrent writes wins
# found: leaderless_simulator_test
s/outranks(version, \*winner)/& != (version.kind == winner->kind)/
