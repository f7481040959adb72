# userspace/store/consensus/start_history.cpp: two starts from one disk copy count as the same start
# found: directed_test
s/return start_history_\[life.number - start_history_.front().number\] == life;/return true;/
