# userspace/store/consensus/log_file.cpp: compaction also deletes the first entry that is still needed
# found: directed_test, 1 seeds
s/while (keep < first_ \&\&/while (keep <= first_ \&\& keep <= last_index() \&\&/
