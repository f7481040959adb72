# userspace/dataplane/sharing/flow_importer.cpp: the receiver installs a flow that its policy denies
# found: pair_simulator_test
s/evaluation.result == denied/false/
