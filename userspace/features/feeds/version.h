// Turns the pages of a feed into a list, and decides whether that list may replace the previous one.
#pragma once

#include "features/feeds/definition.h"
#include "policy/sets/lists/feed_lines.h"

#include <boost/json/object.hpp>

namespace neuwerk::feeds {

// What one version has, and what was left out of it.
struct Summary {
	std::string format = {};
	std::int64_t published_s = 0; // 0: the list does not say
	std::size_t network_count = 0, name_count = 0, alert_only_count = 0;
	// The size of what rules match, in IPv4 addresses and in IPv6 networks of 48 bits. Overlaps count
	// twice.
	std::array<double, 2> coverage = {};
	Omissions skipped = {}, reserved = {}, exempt = {};
	std::vector<std::string> warnings = {};
	std::string id = {}; // the same for the same entries
	Omissions ignored = {};
};
[[nodiscard]] boost::json::object json_of(const Summary &summary);
[[nodiscard]] Summary summary_of(const boost::json::value &json); // Missing members keep their defaults.
// Returns what the entries alone tell about a version.
[[nodiscard]] Summary count_entries(const sets::Parts &parts);

struct Version {
	sets::Parts parts;   // without a head
	sets::FeedHead head; // with the ports only
	Summary summary;
};

// `never_blocked` is left out, unless the feed keeps reserved networks or is the list of a cloud provider.
[[nodiscard]] Result<Version> read_version(std::vector<std::string> pages, const Definition &feed,
					   std::span<const Network> never_blocked, std::int64_t now_s);

// Returns why an operator has to approve the change, or the empty string.
[[nodiscard]] std::string reason_to_hold(const Summary &before, const Summary &next);

} // namespace neuwerk::feeds
