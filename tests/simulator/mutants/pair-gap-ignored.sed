# userspace/dataplane/sharing/sharing.cpp: a restarted receiver asks for no bulk copy
# found: pair_simulator_test
s/return v1::BatchReceipt::NEEDS_BULK_COPY;/return v1::BatchReceipt::APPLIED;/
