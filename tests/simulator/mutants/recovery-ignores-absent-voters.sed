# userspace/store/consensus/rollback_recovery.cpp: a rolled-back node votes although a voter is unreachable
# found: directed_test
s/return {voters.begin(), voters.end()};/return {};/
