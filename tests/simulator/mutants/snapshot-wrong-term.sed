# userspace/store/consensus/driver.cpp: a snapshot message names the current term
# found: 12 seeds
s/return SnapshotInfo{image->index, image->term,/return SnapshotInfo{image->index, hard.term,/
