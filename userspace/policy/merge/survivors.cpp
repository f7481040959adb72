// Finds the conflicts of deletions, additions and renames.
#include "policy/merge/survivors.h"

#include "base/syntax_fault.h"
#include "base/text.h"

#include <algorithm>
#include <unordered_set>

namespace neuwerk::policy::merging {

namespace {

std::string label_of(const Item &item, const List &list)
{
	const Side first =
		*std::ranges::find_if(all_sides, [&](Side side) { return item.ranks[side].has_value(); });
	const std::string name = neuwerk::quoted(list.prefix + name_of(item.versions[first], list.kind));
	switch (list.kind) {
	case Kind::set:
		return "set " + name;
	case Kind::group:
		return "group " + name;
	case Kind::rule:
		return "rule " + name;
	case Kind::inbound:
		return "inbound rule " + name;
	case Kind::injection:
		return "injection rule " + name;
	case Kind::test:
		return name_of(item.versions[first], list.kind).empty() ? "a test" : "test " + name;
	case Kind::kubernetes:
		return "a source in " + list.label;
	default:
		return text(name, " in ", list.label);
	}
}

bool merges_by_parts(const Item &item)
{
	return !item.is_replaced && std::ranges::all_of(all_sides, [&](Side side) {
		return item.versions[side].kind() == Node::Kind::object;
	});
}

// Returns the side whose version stays as a whole. That may be its deletion.
Side winner_of(const Survivor &each, const std::set<std::string> &referenced, Conflicts &conflicts)
{
	const ThreeWay<Node> &versions = each.item.versions;
	const Ranks &ranks = each.item.ranks;
	const auto winner = changed_side(versions.transform(content_of));
	if (winner && !ranks[*winner] && referenced.contains(as_deleted(each.own_names[opposite(*winner)])))
		return conflicts.add(text("One side deletes ", each.label, ", and the other uses it"),
				     versions);
	if (winner)
		return *winner;
	if (!ranks.base)
		return conflicts.add(text("Both sides add ", each.label, ", with different content"),
				     versions);
	if (ranks.mine && ranks.theirs)
		return conflicts.add("Both sides change " + each.label, versions);
	return conflicts.add(text("One side deletes ", each.label, ", and the other changes it"), versions);
}

ThreeWay<Node> nodes_of(const ThreeWay<std::string> &names)
{
	return names.transform([](const std::string &name) { return Node::of_text(name); });
}

// One side may rename an item to a name that the other side has given to a different item.
void separate_names(std::vector<Survivor> &items, Conflicts &conflicts)
{
	std::unordered_map<std::string, Survivor *> holders;
	std::unordered_set<std::string> taken;
	for (const Survivor &each : items)
		taken.insert(each.name);
	for (Survivor &each : items) {
		Survivor *&holder = holders.try_emplace(each.name, &each).first->second;
		const auto has_both = [&](Side side) {
			return holder->own_names[side] == each.name && each.own_names[side] == each.name;
		};
		if (holder == &each || std::ranges::any_of(edited_sides, has_both))
			continue;
		ThreeWay<Survivor *> rivals{nullptr, holder, &each};
		if (each.own_names.theirs != each.name)
			std::swap(rivals.mine, rivals.theirs);
		const Side winner = conflicts.add(
			text("Both sides use the name ", neuwerk::quoted(each.name), ", for ",
			     rivals.mine->label, " and for ", rivals.theirs->label),
			{{}, rivals.mine->item.versions.mine, rivals.theirs->item.versions.theirs});
		if (conflicts.is_above_limit()) // The search for free names would take quadratic time.
			return;
		holder = rivals[winner];
		std::string &name = rivals[opposite(winner)]->name;
		for (std::size_t number = 2; !taken.insert(name).second; number++)
			name = text(holder->name, '-', number);
	}
}

} // namespace

std::string as_deleted(const std::string &name)
{
	return name + " (deleted)";
}

Survivors survivors_of(const ThreeWay<Node> &versions, const List &list,
		       const std::set<std::string> &referenced, Conflicts &conflicts)
{
	Survivors result;
	for (const Item &item : paired_items(versions, list.kind)) {
		Survivor each{item, label_of(item, list), {}, item.versions.transform([&](const Node &node) {
				      return name_of(node, list.kind);
			      })};
		if (merges_by_parts(item)) {
			const auto renamer = changed_side(each.own_names);
			each.name = each.own_names[renamer ? *renamer
							   : conflicts.add("Both sides rename " + each.label,
									   nodes_of(each.own_names))];
			result.items.push_back(std::move(each));
			continue;
		}
		const Side winner = winner_of(each, referenced, conflicts);
		each.name = each.own_names[winner];
		for (const Side side : all_sides) {
			each.item.versions[side] = item.versions[winner];
			if (item.ranks[side] && (!item.ranks[winner] || each.own_names[side] != each.name))
				result.deleted_names[side].push_back(std::exchange(each.own_names[side], ""));
		}
		if (item.ranks[winner]) {
			result.items.push_back(std::move(each));
		} else if (item.successors[winner] && item.ranks[opposite(winner)]) {
			Ranks &ranks = result.predecessors.emplace_back();
			ranks[winner] = item.successors[winner];
			ranks[opposite(winner)] = item.ranks[opposite(winner)];
		}
	}
	if (name_key_of(list.kind) == "id")
		separate_names(result.items, conflicts);
	return result;
}

} // namespace neuwerk::policy::merging
