# userspace/store/consensus/log_file.cpp: the log does not say that an image is being installed
# found: directed_test, 26 seeds
s/next.installing = applied;//
