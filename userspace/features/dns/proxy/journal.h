// Saves grants in files, for the next neuwerkd and the next boot.
//
//   <run>/grants.log   every update, before its answer leaves: memory, so it waits for no disk
//   <run>/grants       all of them, when the log has grown
//   <state>/grants     the same, now and then and at a stop
#pragma once

#include "base/fd.h"
#include "base/files.h"
#include "features/dns/proxy/grants.h"

namespace neuwerk::names {

// One record with its checksum, as files and members get it.
void encode(const Grant &grant, std::string &out);
// Takes one off the front; nullopt: the end, or damage.
[[nodiscard]] std::optional<Grant> decode(std::string_view &bytes);

// append() may be called beside the others, which are for one thread.
class Journal {
public:
	static constexpr int format = 1;

	struct Options {
		Files &files;
		std::string run_directory, state_directory, boot_id;
		std::function<std::int64_t()> wall_lead_s; // Unix time less the seconds of a Grant
	};
	explicit Journal(Options options) : options_(std::move(options)) {}

	// Also grants that are over. A file is read up to its first damage.
	[[nodiscard]] std::vector<Grant> load() const;
	[[nodiscard]] Result<> append(const std::vector<Grant> &updates);
	// Whatever is due; `is_last`: all of it. The first call comes before any append.
	[[nodiscard]] Result<> save(const Grants &grants, bool is_last);

private:
	[[nodiscard]] std::string head() const;
	[[nodiscard]] std::string log_path() const;
	[[nodiscard]] Result<> begin_log();

	const Options options_;
	std::size_t saved_bytes_ = 0;
	std::int64_t copy_due_s_ = 0;
	std::atomic<bool> is_copy_behind_ = false;

	std::mutex mutex_;
	Fd log_; // none: it has a gap, and must be started again
	std::size_t log_bytes_ = 0;
};

} // namespace neuwerk::names
