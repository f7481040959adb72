# userspace/cluster/leaderless/version.cpp: a concurrent edit restores a deleted record
# found: leaderless_simulator_test
s/version.created_ms > deleted_ms/true/
