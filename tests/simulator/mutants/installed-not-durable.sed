# tests/simulator/register_machine.cpp: a power loss discards an installed snapshot but keeps its log
# found: 14 seeds
/RegisterMachine::install(/,/^}/s/Durability::every_commit/Durability::checkpoints/
