// Holds the threat findings of one node, and filters findings for a response.
#pragma once

#include "features/threats/threat_query.h"
#include "base/result.h"

#include <boost/json/array.hpp>

#include <map>

namespace neuwerk::threats {

struct FeedHit {
	std::string feed, severity, entry;
	std::optional<std::uint8_t> confidence;
};

// One or more queries or connections of a client.
struct Sighting {
	std::string indicator; // a hostname or an address
	bool is_hostname;
	std::string layer; // dns, tls or l4
	std::string group, client, workload;
	std::vector<FeedHit> hits; // not empty
	std::int64_t first_s, last_s;
	std::uint64_t count;
	// The key of the audit finding in which a new version of a feed has found it. Empty: it has just
	// happened.
	std::string audit_link = {};
	// These describe the traffic of `audit_link`: audit mode let it pass, and a connection followed.
	bool is_audited = false, is_reached = false;
};

// Not thread-safe. Findings are kept as the API shows them, but without `alertable`.
class FindingTable {
public:
	static constexpr std::size_t limit_count = 2000;
	static constexpr std::size_t sample_limit_count = 8; // of each list in a finding

	// At the limit, the oldest finding of the lowest severity is evicted.
	void add(const Sighting &sighting, const std::string &node_id);
	// Returns whether this traffic was already reported when it happened.
	[[nodiscard]] bool has_seen(const Sighting &sighting) const;
	[[nodiscard]] boost::json::array items() const;
	// Skips malformed items.
	void restore(const boost::json::array &items);
	[[nodiscard]] std::size_t size() const
	{
		return findings_.size();
	}

private:
	std::map<std::string, boost::json::object> findings_;
};

[[nodiscard]] std::size_t rank_of(std::string_view severity); // 0 for low

// Returns the findings that pass the query and its silences, the newest first, each with `alertable`.
[[nodiscard]] boost::json::array select(const boost::json::array &findings, const api::ThreatQuery &query);

} // namespace neuwerk::threats
