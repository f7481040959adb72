# userspace/store/consensus/driver.cpp: a snapshot message carries the applied index instead of the snapshot's index
# found: 12 seeds
s/return SnapshotInfo{image->index,/return SnapshotInfo{machine.applied_index(),/
