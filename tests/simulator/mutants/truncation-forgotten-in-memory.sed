# userspace/store/consensus/log_file.cpp: entries that a new leader replaces stay in the list of terms
# found: directed_test, 8 seeds
s/^\t\tforget_from(entries\[0\].index);/\t\t;/
