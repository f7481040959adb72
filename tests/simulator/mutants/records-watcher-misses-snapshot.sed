# userspace/store/state/records_image.cpp: watchers miss the changes of an installed snapshot
# found: 6 seeds
s/^\tif (!changes->empty())/\tif (false)/
