# userspace/store/consensus/log_file.cpp: the old entries stay beside an installed snapshot
# found: directed_test, 12 seeds
/^Result<> LogFile::end_install()/,/^}/s/if (auto removed = truncate_.bind(1, std::int64_t{0}).run(); !removed)/if (Result<> removed; !removed)/
