// Reads the entries of the sets and feeds that some policies use.
#pragma once

#include "policy/access/access.h"

namespace neuwerk::access_review {

struct Content {
	std::string label; // "set partners" or "feed adverts"
	bool is_feed = false, is_cut = false;
	std::vector<Network> networks = {};
	Ranges addresses = {};               // the same, merged
	std::vector<std::string> names = {}; // sorted, as in Destinations
};

[[nodiscard]] std::vector<Content> contents_of(std::span<const names::PolicyView *const> views,
					       const sets::Lists &feeds);

// Adds an entry of match.hosts. ".example.com" becomes "example.com" and "*.example.com".
void add_name(std::string_view entry, std::vector<std::string> &names);
void sort_names(std::vector<std::string> &names); // It also removes duplicates.
// Returns a name that the entry covers, and that no more specific entry is likely to cover.
[[nodiscard]] std::string example_name_of(std::string entry);

} // namespace neuwerk::access_review
