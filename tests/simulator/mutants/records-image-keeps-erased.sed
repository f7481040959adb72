# userspace/store/state/records_image.cpp: what was erased meanwhile stays beside an installed image
# found: 6 seeds
s/^\tDELETE FROM main.kv;$//
s/INSERT INTO main.kv SELECT/INSERT OR REPLACE INTO main.kv SELECT/
