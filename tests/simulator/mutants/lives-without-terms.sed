# userspace/store/consensus/start_history.cpp: a vote given since the copy is not missed
# found: 45 seeds
s/if (remembered.term > own.term)/if (false)/
