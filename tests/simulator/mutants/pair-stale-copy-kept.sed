# userspace/dataplane/sharing/sharing.cpp: a bulk copy keeps the copies that it does not name
# found: pair_simulator_test
s/Lease::ended/Lease::valid/
