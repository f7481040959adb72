# userspace/store/consensus/driver.cpp: a snapshot is sent that ends before the log begins
# found: 17 seeds
s/ && image->index + 1 >= log.first_index()//
