# userspace/store/consensus/log_file_open.cpp: a damaged entry is accepted
# found: directed_test
0,/^namespace {$/s//namespace {\n\nLogEntry believed(const storage::Statement \&row)\n{\n\treturn {column(row, 1), column(row, 0), static_cast<EntryKind>(row.integer(2)), std::string(row.bytes(3))};\n}\n/
s/auto entry = entry_of(\(.*\));$/Result<LogEntry> entry = believed(\1);/
