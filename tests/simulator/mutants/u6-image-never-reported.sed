# userspace/store/consensus/driver.cpp: U6 off: the core does not hear what became of an image
# found: directed_test, 12 seeds
s/state_->core->report_snapshot(node, arrived);/(void)node, (void)arrived;/
