# tests/simulator/register_machine.cpp: a snapshot omits the request ids
# found: directed_test, 2 seeds
s/DELETE FROM register; DELETE FROM request/DELETE FROM register/
s/SELECT id, idx, refused FROM request", remember_, 3/SELECT id, idx, refused FROM request WHERE 0", remember_, 3/
