# userspace/cluster/leaderless/replica.cpp: all processes use the same writer id
# found: leaderless_simulator_test
s/writer_(host.random_id())/writer_(1)/
