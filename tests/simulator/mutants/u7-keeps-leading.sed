# userspace/store/consensus/driver.cpp: U7 off: a leader that is no voter any more goes on
# found: directed_test, 25 seeds
s|return now.role == Role::leader && !now.is_promotable;|return false;|
