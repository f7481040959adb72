# userspace/dataplane/sharing/sharing.cpp: a copy expires while its owner has the flow
# found: pair_simulator_test
s/Lease::valid/Lease::none/
