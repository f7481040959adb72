# userspace/store/consensus/driver.cpp: U8 too early: the new entries are applied with the committed ones
# found: directed_test
s/^\tif (auto persisted = persist(ready, next); !persisted)/\tif (!applicable_early(ready).empty())\n\t\t(void)apply(ready.entries);\n&/
