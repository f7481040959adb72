# userspace/store/consensus/driver.cpp: U3 off: the state machine does not receive the new configuration
# found: directed_test, 3 seeds
s|configuration ? &\*configuration : nullptr|nullptr|
