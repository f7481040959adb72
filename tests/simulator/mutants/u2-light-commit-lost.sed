# userspace/store/consensus/driver.cpp: U2 off: what advancing commits is not mirrored
# found: directed_test, 50 seeds
s/hard.commit = \*light.commit;/;/
