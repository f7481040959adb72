// Records the outcome of the last download of a feed, and decides when the next one is due.
//
// The record is replicated, so a restart or a new leader keeps the publisher's rate.
#pragma once

#include "features/feeds/download.h"
#include "features/feeds/version.h"

namespace neuwerk::feeds {

// Times are Unix time in milliseconds; 0 means never.
struct Status {
	static constexpr std::int64_t first_retry_s = 60, longest_retry_after_s = 86'400;

	std::int64_t started_ms = 0, finished_ms = 0;
	std::int64_t succeeded_ms = 0;  // when the enforced entries were last known to be current
	std::int64_t not_before_ms = 0; // as the publisher asks
	std::int64_t requested_ms = 0;  // An operator wants a download, which has not finished yet.
	bool is_downloading = false;
	bool has_new_source = false;    // The next version is not compared with the enforced one.
	std::string node_id = {};       // that downloads it in a leaderless cluster
	std::int64_t failure_count = 0; // in a row
	std::int64_t download_count = 0, failed_download_count = 0; // since the feed has its source
	std::string error = {};
	Validators validators = {};
	Summary enforced = {}, held = {};
	std::string hold_reason = {}; // empty: no version awaits approval

	[[nodiscard]] static Status parse(std::string_view json); // Missing members keep their defaults.
	[[nodiscard]] std::string json() const;

	[[nodiscard]] bool has_entries() const
	{
		return enforced.network_count + enforced.name_count != 0;
	}
	// A time that lies in the future comes from a wrong clock, and delays nothing beyond one interval.
	[[nodiscard]] std::int64_t due_ms(const Definition &feed, std::int64_t now_ms) const;
	[[nodiscard]] std::int64_t earliest_ms(const Definition &feed, std::int64_t now_ms) const;
};

} // namespace neuwerk::feeds
