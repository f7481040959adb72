# userspace/store/consensus/start_history.cpp: what was agreed on since the copy is not missed
# found: directed_test
s/if (remembered.commit > own.last_index)/if (false)/
