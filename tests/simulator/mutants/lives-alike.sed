# userspace/store/consensus/lives.cpp: two starts from one copy are taken for the same
# found: directed_test
s/return lives_\[life.number - lives_.front().number\] == life;/return true;/
