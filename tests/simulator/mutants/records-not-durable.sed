# userspace/store/state/records_open.cpp: the log is compacted before the records are on disk
# found: 4 seeds
/^Result<> Records::commit_durably(/,/^}/s/Durability::every_commit/Durability::checkpoints/
