# userspace/store/consensus/start_history.cpp: the loss of entries committed since the disk copy is not detected
# found: directed_test
s/if (remembered.commit > own.last_index)/if (false)/
