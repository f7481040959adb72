# userspace/store/consensus/start_history.cpp: peers record only the first start id of a member
# found: directed_test, 18 seeds
s/^\tmemory = {told.life, told.term, told.commit};/\tif (memory.life.number == 0)\n\t&/
