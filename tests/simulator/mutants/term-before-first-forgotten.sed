# userspace/store/consensus/log_file.cpp: U5: the term of the last compacted entry is not kept
# found: 387 seeds
s/^\tterm_before_first_ = before;//
