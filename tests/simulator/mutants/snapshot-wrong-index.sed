# userspace/store/consensus/driver.cpp: a snapshot message names what is applied now, not what the image holds
# found: 12 seeds
s/return SnapshotInfo{image->index,/return SnapshotInfo{machine.applied_index(),/
