# userspace/store/consensus/driver.cpp: a write is acknowledged when it is in the leader's own log
# found: directed_test, 1 seeds, its history: 1 seeds
# history: must be refuted by it alone
/^Result<> Driver::State::persist(/,/^}/s/^\treturn log.write(hard, ready.entries);/\tif (auto written = log.write(hard, ready.entries); !written)\n\t\treturn written;\n\tfor (const LogEntry \&entry : ready.entries)\n\t\tif (entry.kind == EntryKind::command \&\& entry.data.size() >= proposal_id_bytes)\n\t\t\toutlet.on_applied(proposal_id_of(entry.data), entry.index);\n\treturn {};/
