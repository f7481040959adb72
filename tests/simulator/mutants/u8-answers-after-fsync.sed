# userspace/store/consensus/driver.cpp: U8 off: committed writes wait for the fsync of the next ones
# found: directed_test
s/return {ready.committed.begin(), change};/return {};/
