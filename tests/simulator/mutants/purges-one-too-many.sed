# userspace/store/consensus/log_file.cpp: the first entry that is needed goes with those that are not
# found: directed_test, 1 seeds
s/while (keep < first_ \&\&/while (keep <= first_ \&\& keep <= last_index() \&\&/
