# userspace/store/consensus/log_file.cpp: entries that a new leader replaces stay on disk
# found: directed_test, 1 seeds
s/if (entries\[0\].index <= last_index())/if (false)/
