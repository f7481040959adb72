# userspace/cluster/leaderless/version.cpp: a deletion is forgotten after a day
# found: leaderless_simulator_test
s/version.kind == Kind::expired/version.kind == Kind::deleted/
