# userspace/cluster/leaderless/transfer.cpp: a version with a timestamp in the future is accepted
# found: leaderless_simulator_test
s/!version.is_in_future(host_.now_ms())/true/
