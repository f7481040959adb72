# userspace/store/consensus/driver.cpp: an image is sent from whose end the log does not go on
# found: 17 seeds
s/ && image->index + 1 >= log.first_index()//
