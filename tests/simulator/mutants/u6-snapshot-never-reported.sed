# userspace/store/consensus/driver.cpp: U6 off: the result of a snapshot transfer is not reported to the core
# found: directed_test, 12 seeds
s/state_->core->report_snapshot(node, arrived);/(void)node, (void)arrived;/
