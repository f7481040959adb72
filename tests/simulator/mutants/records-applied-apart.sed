# userspace/store/state/records.cpp: the applied index is committed before the records that belong to it
# found: 1 seeds
/^Result<std::vector<Result<Index>>> Records::apply(/,/^}/s/^\tif (auto begun = database_.begin(); !begun)/\tconst Index applied = applied_;\n\tconst consensus::Term term = term_;\n\tapplied_ = entries.back().index;\n\tterm_ = entries.back().term;\n\tif (auto written = write_applied(); !written)\n\t\treturn std::unexpected(written.error());\n\tapplied_ = applied;\n\tterm_ = term;\n&/
