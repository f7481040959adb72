# tests/simulator/register_machine.cpp: the applied index is committed before what was applied
# found: directed_test, 1 seeds
/^Result<std::vector<Result<Index>>> RegisterMachine::apply(/,/^}/s/^\tauto done = transact(.*/\tconst Index applied = applied_;\n\tconst consensus::Term term = term_;\n\tapplied_ = entries.back().index;\n\tterm_ = entries.back().term;\n\tif (auto written = write_applied(); !written)\n\t\treturn std::unexpected(written.error());\n\tapplied_ = applied;\n\tterm_ = term;\n&/
