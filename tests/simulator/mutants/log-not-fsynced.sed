# userspace/store/consensus/log_file_open.cpp: raft.db survives power loss only up to its last checkpoint
# found: directed_test, 1 seeds
s/storage::Durability::every_commit/storage::Durability::checkpoints/
