# userspace/store/consensus/log_file_open.cpp: U4 off: the core starts with a commit index below what is applied
# found: directed_test, 6 seeds
s/hard_.commit = std::max(hard_.commit, applied.index);//
