// Computes differences between sorted lists of entries, and flattens prefixes with a stack.
#include "controller/sets/addresses/prefix_set.h"

#include "base/networks.h"

#include <endian.h>

#include <algorithm>
#include <bit>

namespace neuwerk::address_sets {

namespace {

constexpr std::uint64_t all_ones = UINT64_MAX;

Key first_key(const Network &network)
{
	const AddressWords words(network.address);
	return words.is_ipv4() ? Key{words.low << 32} : Key{words.high, words.low};
}

Key last_key(const Network &network)
{
	const auto host_mask = [](int length) { return length >= 64 ? 0 : all_ones >> std::max(length, 0); };
	const auto [high, low] = first_key(network);
	return {high | host_mask(network.length), low | host_mask(network.length - 64)};
}

// The entries of a large change lie close together, so a few steps often replace a search.
constexpr int near_step_count = 4;

// Moves `position` to the lower bound of `wanted`, which must not lie before it.
void seek(const auto &entries, auto &position, const Entry &wanted)
{
	for (int step = 0; position != entries.end() && EntryOrder()(*position, wanted); step++)
		position = step < near_step_count ? std::next(position) : entries.lower_bound(wanted);
}

void sort_unique(std::vector<Entry> &entries)
{
	if (!std::ranges::is_sorted(entries, EntryOrder()))
		std::ranges::sort(entries, EntryOrder());
	auto end = entries.begin();
	for (Entry &entry : entries)
		if (end == entries.begin() || EntryOrder()(end[-1], entry))
			std::swap(*end++, entry);
		else
			end[-1].expiry = std::max(end[-1].expiry, entry.expiry);
	entries.erase(end, entries.end());
}

// Appends the ranges of one network. It receives every entry around or inside the network, in EntryOrder.
class Flattener {
public:
	Flattener(std::vector<RangeEdit> &edits, const Network &scope)
	    : edits_(edits), first_(first_key(scope)), open_{{last_key(scope), RangeEdit::absent, false}}
	{
		start_range(first_);
	}

	void add(const Entry &entry)
	{
		const Key first = std::max(first_key(entry.network), first_);
		while (open_.back().last < first)
			close();
		const OpenPrefix outer = open_.back();
		const bool is_excepted = outer.is_excepted || entry.is_exception;
		const std::int64_t expiry_ns =
			std::chrono::nanoseconds(entry.expiry.time_since_epoch()).count();
		open_.push_back({std::min(last_key(entry.network), outer.last),
				 is_excepted ? RangeEdit::absent : std::max(outer.until_ns, expiry_ns),
				 is_excepted});
		start_range(first);
	}

	void finish()
	{
		while (!open_.empty())
			close();
	}

private:
	struct OpenPrefix {
		Key last;
		std::int64_t until_ns;
		bool is_excepted;
	};

	void close()
	{
		const auto [high, low] = open_.back().last;
		open_.pop_back();
		if (high != all_ones || low != all_ones)
			start_range({high + (low == all_ones), low + 1});
	}

	void start_range(const Key &first)
	{
		const std::int64_t until_ns = open_.empty() ? RangeEdit::keep : open_.back().until_ns;
		if (edits_.back().first == first)
			edits_.pop_back();
		if (edits_.empty() || edits_.back().until_ns != until_ns)
			edits_.push_back({first, until_ns});
	}

	std::vector<RangeEdit> &edits_;
	const Key first_;
	std::vector<OpenPrefix> open_; // those that contain the current address, widest first
};

} // namespace

bool EntryOrder::operator()(const Entry &left, const Entry &right) const
{
	if (const bool is_ipv4 = AddressWords(left.network.address).is_ipv4();
	    is_ipv4 != AddressWords(right.network.address).is_ipv4())
		return is_ipv4;
	if (const auto order = first_key(left.network) <=> first_key(right.network); std::is_neq(order))
		return std::is_lt(order);
	const auto rest = [](const Entry &entry) {
		return std::tuple(entry.network.length, entry.is_exception,
				  entry.origin ? *entry.origin : std::string_view());
	};
	return rest(left) < rest(right);
}

std::vector<Entry> PrefixSet::covering(const Network &network) const
{
	std::vector<Entry> found;
	for (std::uint8_t length = 0; length <= network.length; length++) {
		if (!used_lengths_[length])
			continue;
		const Network wider = Network::around(network.address, length);
		for (auto entry = entries_.lower_bound({wider});
		     entry != entries_.end() && entry->network == wider; ++entry)
			found.push_back(*entry);
	}
	return found;
}

std::vector<Entry> PrefixSet::expired(Instant now) const
{
	std::vector<Entry> found;
	for (auto next = expiries_.begin(); next != expiries_.end() && next->first <= now; ++next)
		found.push_back(*next->second);
	return found;
}

Difference PrefixSet::difference_to(std::vector<Entry> content) const
{
	sort_unique(content);
	std::vector<Entry> removed;
	auto old = entries_.begin();
	auto added_end = content.begin();
	for (Entry &entry : content) {
		while (old != entries_.end() && EntryOrder()(*old, entry))
			removed.push_back(*old++);
		if (old != entries_.end() && !EntryOrder()(entry, *old) && old->expiry == entry.expiry)
			++old;
		else
			std::swap(*added_end++, entry);
	}
	removed.insert(removed.end(), old, entries_.end());
	content.erase(added_end, content.end());
	return {std::move(content), std::move(removed)};
}

Difference PrefixSet::difference_of(std::vector<Entry> add, std::span<const Entry> remove) const
{
	sort_unique(add);
	Difference difference;
	for (const Entry &entry : remove)
		if (const auto old = entries_.find(entry);
		    old != entries_.end() && !std::ranges::binary_search(add, entry, EntryOrder()))
			difference.removed.push_back(*old);
	for (auto old = entries_.begin(); Entry & entry : add) {
		seek(entries_, old, entry);
		const bool is_known = old != entries_.end() && !EntryOrder()(entry, *old);
		if (is_known && old->expiry == entry.expiry)
			continue;
		if (is_known)
			difference.removed.push_back(*old);
		difference.added.push_back(std::move(entry));
	}
	sort_unique(difference.removed);
	return difference;
}

void PrefixSet::apply(std::span<const Entry> added, std::span<const Entry> removed)
{
	for (const Entry &entry : removed) {
		const auto old = entries_.find(entry);
		expiries_.erase({old->expiry, &*old});
		entries_.erase(old);
	}
	for (auto next = entries_.begin(); const Entry &entry : added) {
		seek(entries_, next, entry);
		const Entry &stored = *entries_.insert(next, entry);
		used_lengths_.set(entry.network.length);
		if (entry.expiry != Instant::max())
			expiries_.emplace(entry.expiry, &stored);
	}
}

RangeEdits PrefixSet::all_ranges() const
{
	return ranges_in(std::array{Entry{{Address(), 0}}, Entry{{Address(Address::Bytes{}), 0}}});
}

RangeEdits PrefixSet::ranges_of(const Difference &difference) const
{
	// One pass over the set is cheaper than many searches. It visits the other sets' ranges too, so a
	// small change of a small set must not take it.
	constexpr std::size_t small_change_count = 16'384;
	if (difference.added.size() + difference.removed.size() > std::max(small_change_count, size() / 16))
		return all_ranges();
	std::vector<Entry> changed;
	std::ranges::merge(difference.added, difference.removed, std::back_inserter(changed), EntryOrder());
	return ranges_in(changed);
}

RangeEdits PrefixSet::ranges_in(std::span<const Entry> scopes) const
{
	RangeEdits edits{std::vector<RangeEdit>(1), std::vector<RangeEdit>(1)};
	const Network *scope = nullptr;
	auto position = entries_.begin();
	std::vector<Entry> outer; // the entries before `position` that may contain the next scope
	for (const Entry &next : scopes) {
		if (scope && scope->contains(next.network.address))
			continue;
		scope = &next.network;
		const Entry first{*scope};
		const auto is_behind = [&] {
			return position != entries_.end() && EntryOrder()(*position, first);
		};
		for (int step = 0; step < near_step_count && is_behind(); step++)
			outer.push_back(*position++);
		if (is_behind()) {
			outer = covering(*scope);
			position = entries_.lower_bound(first);
		}
		std::erase_if(outer,
			      [&](const Entry &entry) { return !entry.network.contains(scope->address); });
		Flattener flattener(edits[!scope->address.is_ipv4()], *scope);
		for (const Entry &entry : outer)
			flattener.add(entry);
		for (; position != entries_.end() && scope->contains(position->network.address); ++position)
			flattener.add(*position);
		flattener.finish();
	}
	return edits;
}

} // namespace neuwerk::address_sets
