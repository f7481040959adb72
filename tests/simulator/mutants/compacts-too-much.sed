# userspace/store/consensus/driver.cpp: entries that are not applied yet are compacted away
# found: 1 seeds
s/log.compact(applied + 1 - trailing);/log.compact(log.last_index() + 1);/
