// Computes what the list of one feed puts into address sets and name sets, and how a new list differs from
// it.
#pragma once

#include "policy/sets/sets.h"
#include "policy/sets/lists/feed_lines.h"

namespace neuwerk::sets {

// The entries of a feed that rules treat alike. They share one set id.
struct Subset {
	SetId id = 0;
	std::size_t network_count = 0, name_count = 0;
	std::set<std::string> patterns = {};
};

// The views point into the two lists.
struct SubsetChange {
	struct Items {
		std::vector<Network> networks;                        // in NetworkOrder
		std::vector<std::pair<std::string_view, bool>> names; // true for an exception
		std::vector<std::string_view> patterns;
	};
	Items added, removed;
};
using FeedChange = std::map<std::string, SubsetChange, std::less<>>; // by the key of the subset

// Immutable once it is shared. A key is a port list, or one of the two constants.
struct FeedState {
	static constexpr std::string_view other_ports_key = "other", alert_only_key = "alert";

	SharedList list = std::make_shared<const List>();
	FeedHead head = {};
	std::int64_t time_s = 0; // Entries that had expired by then are not in the sets.
	std::array<std::int64_t, bucket_count> next_expiry_s = {}; // 0: none
	std::map<std::string, Subset, std::less<>> subsets = {};

	// Returns the state for another list or time. A subset that is new has the id 0.
	[[nodiscard]] FeedState after(SharedList next_list, std::int64_t now_s, FeedChange &change) const;
	[[nodiscard]] bool
	is_outdated(std::int64_t now_s) const; // because of an expiry, or a clock that went back
	[[nodiscard]] std::string_view key_of(const FeedLine &line) const;

	[[nodiscard]] std::vector<policy::FeedPart> parts() const; // those that rules use
	[[nodiscard]] std::vector<Network> networks(SetId subset, std::size_t limit_count) const;
	// Both return the unexpired entries that cover the argument. They do not consider exceptions.
	[[nodiscard]] std::vector<FeedLine> covering(const Address &address) const;
	[[nodiscard]] std::vector<FeedLine> covering(std::string_view name) const;
};

} // namespace neuwerk::sets
