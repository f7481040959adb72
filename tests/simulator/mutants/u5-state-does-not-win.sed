# userspace/store/consensus/log_file_open.cpp: U5 off: an installation that the log missed is not completed
# found: directed_test, 26 seeds
s/if (meta->installing.index != 0 && applied == meta->installing) {/if (false) {/
