# userspace/store/consensus/log_file.cpp: the log does not record that a snapshot is being installed
# found: directed_test, 26 seeds
s/next.installing = applied;//
