# userspace/controller/policy/policy_records.cpp: a policy replaces one that its author never saw
# found: 6 seeds
/^PolicyRecords::changes(/,/^}/s/state::require(version_key, before.version_key),//
