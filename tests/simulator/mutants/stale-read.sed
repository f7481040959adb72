# userspace/store/consensus/driver.cpp: a leader answers reads without confirming its leadership
# found: directed_test, 35 seeds, its history: 11 seeds
# history: must be refuted by it alone
s/state_->core->read_index(context);/if (state_->core->status().role == Role::leader)\n\t\tstate_->outlet.on_read(context, state_->machine.applied_index());\n\telse\n\t\t&/
