// Saves grants in files, for the next neuwerkd and the next boot.
//
//   <run>/grants.log   every update, before its answer is sent; in memory, so there is no disk wait
//   <run>/grants       all grants, when the log has grown
//   <state>/grants     the same, periodically and at shutdown
#pragma once

#include "base/fd.h"
#include "base/files.h"
#include "features/dns/proxy/grants.h"

namespace neuwerk::names {

// Appends one record with its checksum, for files and for other members.
void encode(const Grant &grant, std::string &out);
// Consumes one record. Returns nullopt at the end or for a damaged record.
[[nodiscard]] std::optional<Grant> decode(std::string_view &bytes);
[[nodiscard]] std::vector<Grant> decode_all(std::string_view bytes,
					    std::int64_t shift_s); // see Grant::shifted

[[nodiscard]] std::string boot_id_of(Files &files);

// append() may run concurrently with the other functions, which must share one thread.
class Journal {
public:
	static constexpr int format = 1;

	struct Options {
		Files &files;
		std::string run_directory, state_directory, boot_id;
		std::function<std::int64_t()> wall_lead_s; // Unix time less the seconds of a Grant
	};
	explicit Journal(Options options) : options_(std::move(options)) {}

	// The result includes expired grants. A file is read up to its first damaged record.
	[[nodiscard]] std::vector<Grant> load() const;
	[[nodiscard]] Result<> append(const std::vector<Grant> &updates);
	// Writes the files that are due, or all of them with `is_last`. Call it once before the first
	// append().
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
