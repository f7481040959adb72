# userspace/dataplane/sharing/flow_importer.cpp: the former owner ends a flow that is in use
# found: pair_simulator_test
s/was_used_later(record->flow, \*local)/true/
