# userspace/store/consensus/driver.cpp: a leader's message that relies on lost entries does not reveal the rollback
# found: directed_test
s/^\t\trefutation.refuted(message, fits.error().what);/\t\t;/
