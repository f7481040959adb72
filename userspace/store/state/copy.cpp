// Looking into a copy, and making one of a Store that no engine will open again.
#include "store/state/copy.h"

#include "base/files.h"
#include "base/text.h"
#include "store/state/records.h"

#include <filesystem>

namespace neuwerk::state {

Result<CopyEnd> check_copy(const std::string &path)
{
	const auto copy = Records::read_image(path, "");
	if (!copy)
		return std::unexpected(copy.error());
	return CopyEnd{(*copy)->applied_index(), (*copy)->applied_term()};
}

Result<CopyEnd> salvage(const std::string &store, const std::string &directory)
{
	if (auto made = make_private_directory(directory); !made)
		return std::unexpected(made.error());
	for (const char *name : {"state.db", "state.db-wal", "raft.db", "raft.db-wal"}) {
		std::error_code failed;
		const std::filesystem::path from = text(store, '/', name);
		if (std::filesystem::exists(from, failed))
			std::filesystem::copy_file(from, text(directory, '/', name), failed);
		if (failed)
			return std::unexpected(system_error("copy", from.string(), failed.value()));
	}
	const std::string log_path = directory + "/raft.db";
	auto records = Records::open({.directory = directory}, true, [](const auto &) {});
	if (!records)
		return std::unexpected(records.error());
	const auto end = consensus::apply_whole_log({.log_path = log_path}, **records);
	if (!end)
		return end;
	records->reset();
	SystemFiles files;
	for (const char *rest : {"", "-wal", "-shm"})
		if (auto removed = files.remove(log_path + rest); !removed)
			return std::unexpected(removed.error());
	if (auto marked = Records::mark_as_copy(directory + "/state.db"); !marked)
		return std::unexpected(marked.error());
	return end;
}

} // namespace neuwerk::state
