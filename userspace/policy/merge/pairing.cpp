// Pairs the items of two lists by several keys in turn, from the surest to the least sure.
#include "policy/merge/pairing.h"

#include <algorithm>
#include <unordered_map>

namespace neuwerk::policy::merging {

namespace {

using KeyOf = std::function<std::string(const Node &)>; // An empty key matches nothing.
using Partners = std::vector<std::optional<std::size_t>>;

// The keys by which an item is still recognised after a rename together with another edit.
std::vector<std::string_view> traits_of(Kind kind)
{
	switch (kind) {
	case Kind::rule:
		return {"match"};
	case Kind::group:
		return {"sources", "rules"};
	case Kind::set:
		return {"entries", "feeds"};
	case Kind::inbound:
		return {"forward_to"};
	case Kind::injection:
		return {"placeholder"};
	default:
		return {};
	}
}

std::vector<KeyOf> pairing_keys(Kind kind, bool follows_renames)
{
	std::vector<KeyOf> keys{content_of};
	const std::string_view name_key = name_key_of(kind);
	if (follows_renames && !name_key.empty() && kind != Kind::set_entry)
		keys.emplace_back([name_key](const Node &item) {
			return fingerprint(item,
					   [&](auto key) { return key == name_key || key == "priority"; });
		});
	keys.emplace_back([kind](const Node &item) { return name_of(item, kind); });
	for (const std::string_view trait : traits_of(follows_renames ? kind : Kind::none))
		keys.emplace_back([trait](const Node &item) { return fingerprint(value_at(item, trait)); });
	return keys;
}

// Returns the position in `before` of each item of `after`. Items with equal keys pair up in order.
Partners partners_of(std::span<const Node> before, std::span<const Node> after, std::span<const KeyOf> keys)
{
	Partners partners(after.size());
	std::vector<bool> is_taken(before.size());
	for (const KeyOf &key_of : keys) {
		std::unordered_map<std::string, std::vector<std::size_t>> unpaired;
		for (std::size_t index = before.size(); index-- > 0;)
			if (!is_taken[index])
				unpaired[key_of(before[index])].push_back(index);
		unpaired.erase("");
		for (std::size_t index = 0; index < after.size() && !unpaired.empty(); index++) {
			const auto found =
				partners[index] ? unpaired.end() : unpaired.find(key_of(after[index]));
			if (found == unpaired.end() || found->second.empty())
				continue;
			partners[index] = found->second.back();
			is_taken[found->second.back()] = true;
			found->second.pop_back();
		}
	}
	return partners;
}

struct Lists {
	ThreeWay<std::vector<Node>> nodes;
	ThreeWay<Partners> partners = {}; // the position in `items` of each node
	std::vector<Item> items = {};

	void assign(Side side, std::size_t rank, std::size_t index)
	{
		partners[side][rank] = index;
		items[index].versions[side] = nodes[side][rank];
		items[index].ranks[side] = rank;
	}
	void add(Side side, std::size_t rank)
	{
		items.emplace_back();
		assign(side, rank, items.size() - 1);
	}
};

// If both sides add the same name, that is one item.
void pair_additions(Lists &lists, Kind kind)
{
	ThreeWay<std::vector<std::size_t>> ranks;
	ThreeWay<std::vector<Node>> added;
	for (const Side side : edited_sides)
		for (std::size_t rank = 0; rank < lists.nodes[side].size(); rank++)
			if (!lists.partners[side][rank]) {
				ranks[side].push_back(rank);
				added[side].push_back(lists.nodes[side][rank]);
			}
	const Partners partners = partners_of(added.theirs, added.mine, pairing_keys(kind, false));
	for (std::size_t index = 0; index < partners.size(); index++)
		if (const auto partner = partners[index]) {
			lists.add(Side::theirs, ranks.theirs[*partner]);
			lists.assign(Side::mine, ranks.mine[index], lists.items.size() - 1);
		}
}

// Without this, a deletion would not conflict with an edit that has left nothing to recognise the item by.
void pair_replacements(Lists &lists, Side side)
{
	const std::size_t base_count = lists.nodes.base.size();
	std::size_t next = 0; // the first item of the base that may be in this place
	const auto is_removed = [&](std::size_t index) {
		return index < base_count && !lists.items[index].ranks[side];
	};
	for (std::size_t rank = 0; rank < lists.nodes[side].size(); rank++) {
		if (const auto partner = lists.partners[side][rank]) {
			next = *partner < base_count ? *partner + 1 : next;
			continue;
		}
		for (std::size_t index = next; is_removed(index) && !lists.items[index].successors[side];
		     index++)
			lists.items[index].successors[side] = rank;
		for (; is_removed(next); next++)
			if (Item &item = lists.items[next]; item.is_replaced || !item.ranks[opposite(side)]) {
				item.is_replaced = true;
				lists.assign(side, rank, next++);
				break;
			}
	}
}

} // namespace

std::vector<Node> in_evaluation_order(std::span<const Node> items, Kind kind)
{
	std::vector<std::pair<std::int64_t, std::size_t>> order;
	for (std::size_t index = 0; index < items.size(); index++) {
		const Node priority = value_at(items[index], "priority");
		const bool counts =
			(kind == Kind::group || kind == Kind::rule) && priority.kind() == Node::Kind::integer;
		order.emplace_back(counts ? priority.integer() : static_cast<std::int64_t>(index), index);
	}
	std::ranges::sort(order);
	std::vector<Node> sorted;
	sorted.reserve(items.size());
	for (const auto &[priority, index] : order)
		sorted.push_back(items[index]);
	return sorted;
}

std::vector<Item> paired_items(const ThreeWay<Node> &written, Kind kind)
{
	Lists lists{written.transform(
		[&](const Node &list) { return in_evaluation_order(items_of(list), kind); })};
	for (const Side side : all_sides)
		lists.partners[side].resize(lists.nodes[side].size());
	for (std::size_t rank = 0; rank < lists.nodes.base.size(); rank++)
		lists.add(Side::base, rank);
	for (const Side side : edited_sides) {
		const Partners partners =
			partners_of(lists.nodes.base, lists.nodes[side], pairing_keys(kind, true));
		for (std::size_t rank = 0; rank < partners.size(); rank++)
			if (const auto partner = partners[rank])
				lists.assign(side, rank, *partner);
	}
	pair_additions(lists, kind);
	for (const Side side : edited_sides)
		pair_replacements(lists, side);
	for (const Side side : edited_sides)
		for (std::size_t rank = 0; rank < lists.nodes[side].size(); rank++)
			if (!lists.partners[side][rank])
				lists.add(side, rank);
	return std::move(lists.items);
}

} // namespace neuwerk::policy::merging
