// Holds the entries of one address set, and turns overlapping prefixes into disjoint ranges.
#pragma once

#include "controller/sets/addresses/ranges.h"
#include "base/clock.h"
#include "base/ip.h"

#include <bitset>
#include <memory>
#include <set>
#include <span>
#include <string>

namespace neuwerk::address_sets {

// An address is in a set while an entry contains it and no exception does. The network, the kind and the
// origin identify an entry, so removing a prefix from one origin keeps that of another.
struct Entry {
	Network network;
	bool is_exception = false;
	Instant expiry = Instant::max();
	std::shared_ptr<const std::string> origin = {}; // for example a feed's URL; many entries can share it
};

// Sorts by family and address. A network comes directly before the networks inside it.
struct EntryOrder {
	bool operator()(const Entry &left, const Entry &right) const;
};

// Both lists are in EntryOrder. An entry with a new expiry is in both.
struct Difference {
	std::vector<Entry> added, removed;
};

class PrefixSet {
public:
	[[nodiscard]] std::size_t size() const
	{
		return entries_.size();
	}
	// Returns the entries that contain a network, widest first.
	[[nodiscard]] std::vector<Entry> covering(const Network &network) const;
	[[nodiscard]] std::vector<Entry> expired(Instant now) const;

	// Both leave out what would change nothing. Of duplicates, the one that expires last counts.
	[[nodiscard]] Difference difference_to(std::vector<Entry> content) const;
	[[nodiscard]] Difference difference_of(std::vector<Entry> add, std::span<const Entry> remove) const;
	void apply(std::span<const Entry> added, std::span<const Entry> removed);

	// Returns the current membership of all addresses, or of those that a difference has touched.
	[[nodiscard]] RangeEdits all_ranges() const;
	[[nodiscard]] RangeEdits ranges_of(const Difference &difference) const;

private:
	[[nodiscard]] RangeEdits ranges_in(std::span<const Entry> scopes) const;

	std::set<Entry, EntryOrder> entries_;
	std::set<std::pair<Instant, const Entry *>> expiries_; // of the entries that have one
	std::bitset<129> used_lengths_;                        // never cleared; it only saves lookups
};

} // namespace neuwerk::address_sets
