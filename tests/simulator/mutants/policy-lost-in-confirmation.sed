# userspace/controller/policy/policy_controller_write.cpp: what another node writes during a confirmation is never enforced
# found: 176 seeds
# It keeps the turn, too: otherwise the control thread nearly always hears of that policy in time.
s/wait_for(\[&\] { return repository_->confirm(before, confirmed, author); })/repository_->confirm(before, confirmed, author)/
s/^\trepository_changed(); \/\/ not only the confirmation.*/\tif (auto now = repository_->read())\n\t\tstate_ = std::move(*now);/
