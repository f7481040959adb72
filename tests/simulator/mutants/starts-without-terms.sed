# userspace/store/consensus/start_history.cpp: the loss of a vote cast since the disk copy is not detected
# found: 45 seeds
s/if (remembered.term > own.term)/if (false)/
