# userspace/store/consensus/driver.cpp: U3 off: the machine is not told of the new configuration
# found: directed_test, 3 seeds
s|configuration ? &\*configuration : nullptr|nullptr|
