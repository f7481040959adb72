# userspace/dataplane/sharing/flow_sender.cpp: a bulk copy leaves out the flows that were sent before
# found: pair_simulator_test
s/!is_forced && //
