# userspace/store/state/records_image.cpp: erased records survive the installation of a snapshot
# found: 6 seeds
s/^\tDELETE FROM main.kv;$//
s/INSERT INTO main.kv SELECT/INSERT OR REPLACE INTO main.kv SELECT/
