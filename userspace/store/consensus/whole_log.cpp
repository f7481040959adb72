// The log of a node that outlived its majority, applied to its end.
#include "store/consensus/whole_log.h"

#include "store/consensus/driver.h"

namespace neuwerk::consensus {

namespace {

constexpr std::uint64_t read_bytes = std::uint64_t{4} << 20;

Entry entry_of(const LogEntry &logged)
{
	const bool is_command = logged.kind == EntryKind::command && logged.data.size() >= proposal_id_bytes;
	return {logged.index, logged.term,
		is_command ? std::string_view(logged.data).substr(proposal_id_bytes) : std::string_view()};
}

} // namespace

Result<LogEnd> apply_whole_log(const Options &options, StateMachine &machine)
{
	auto log = LogFile::open(options, {machine.applied_index(), machine.applied_term()});
	if (!log)
		return std::unexpected(log.error());
	while (machine.applied_index() < log->last_index()) {
		std::vector<LogEntry> logged;
		auto read = log->read(machine.applied_index() + 1, log->last_index() + 1, read_bytes,
				      [&](LogEntry entry) { logged.push_back(std::move(entry)); });
		if (!read)
			return std::unexpected(read.error());
		std::vector<Entry> entries;
		for (const LogEntry &entry : logged)
			entries.push_back(entry_of(entry));
		if (const auto applied = machine.apply(entries); !applied)
			return std::unexpected(applied.error());
	}
	return LogEnd{machine.applied_index(), machine.applied_term()};
}

} // namespace neuwerk::consensus
