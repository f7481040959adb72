# userspace/store/consensus/rollback_recovery.cpp: who has forgotten something votes although somebody is missing
# found: directed_test
s/return {voters.begin(), voters.end()};/return {};/
