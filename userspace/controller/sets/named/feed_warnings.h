// Warns of feeds that are empty or held, and names the denies that depend on them.
#pragma once

#include "controller/sets/named/feed_sets.h"

namespace neuwerk::sets {

inline constexpr std::size_t warning_limit_count = 20; // of each kind

// What only the records of a feed say. A data plane has none.
struct FeedRecord {
	bool is_held = false, is_threat = false;
};
using FeedRecords = std::map<std::string, FeedRecord, std::less<>>;

[[nodiscard]] std::vector<std::string>
feed_warnings(const model::Policy &policy, const EnforcedFeeds &enforced, const FeedRecords &records);

} // namespace neuwerk::sets
