# userspace/controller/policy/revision_writer.cpp: what another node writes during a confirmation is never enforced
# found: 71 seeds
# flags: hfs
# The mutant also keeps the lock. Otherwise the control thread nearly always reads that policy in time.
s/deps_.run_blocking(\[&\] { return current_.repository->confirm(before, confirmed, author); })/current_.repository->confirm(before, confirmed, author)/
s/^\trepository_changed(); \/\/ Another node may also.*/\tif (auto now = current_.repository->read())\n\t\tcurrent_.state = std::move(*now);/
