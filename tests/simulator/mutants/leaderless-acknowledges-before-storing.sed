# userspace/cluster/leaderless/replicator.cpp: a member acknowledges versions before it has stored them
# found: leaderless_simulator_test
/download_.emplace(/,/^}/s/retry_ = first_retry;/& finish(position, {});/
