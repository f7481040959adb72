# userspace/store/state/records_image.cpp: nobody is told what an installed image has changed
# found: 6 seeds
s/^\tif (!changes->empty())/\tif (false)/
