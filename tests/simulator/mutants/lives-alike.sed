# userspace/store/consensus/start_history.cpp: two starts from one copy are taken for the same
# found: directed_test
s/return start_history_\[life.number - start_history_.front().number\] == life;/return true;/
