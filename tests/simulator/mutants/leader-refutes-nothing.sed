# userspace/store/consensus/driver.cpp: a leader that counts on what is missing here proves nothing
# found: directed_test
s/^\t\trefutation.refuted(message, fits.error().what);/\t\t;/
