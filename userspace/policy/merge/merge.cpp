// Merges sets first, then groups and rules, and then what refers to those.
//
// After each step, the references of all three versions get the merged names. A rename is then no edit of the
// items that refer to the renamed one.
#include "policy/merge/merge.h"

#include "base/text.h"
#include "policy/document/document.h"
#include "policy/language/unknown_key.h"
#include "policy/merge/order.h"
#include "policy/merge/survivors.h"
#include "policy/policy.h"

#include <algorithm>

namespace neuwerk::policy {

namespace merging {

namespace {

bool is_ordered(Kind kind)
{
	return kind == Kind::group || kind == Kind::rule || kind == Kind::inbound;
}

// Two edits of one rule could together allow what neither author wanted. Only these keys merge separately.
bool is_free_of_effect(std::string_view key, Kind kind)
{
	return key == name_key_of(kind) || key == "description" || key == "priority" ||
	       key.starts_with(note_prefix);
}

bool merges_by_keys(Kind kind)
{
	return kind == Kind::document || kind == Kind::set || kind == Kind::group || kind == Kind::sources;
}

bool has_priority(const Node &item)
{
	return !is_absent(value_at(item, "priority"));
}

// A priority that is missing is the position, so a new item can change the order of the others.
Node list_in_this_order(std::vector<Node> items, Kind kind)
{
	if (std::ranges::any_of(items, has_priority) &&
	    !std::ranges::equal(items, in_evaluation_order(items, kind), {}, content_of, content_of))
		for (Node &item : items)
			item = with_value(item, "priority", {});
	return Node::of_items(items);
}

// One side may have renamed and edited an item beyond recognition, while the other side has moved it.
bool moves_a_predecessor(std::vector<OrderedItem> places, const Survivors &survivors)
{
	for (const Ranks &ranks : survivors.predecessors)
		places.push_back({ranks});
	return !survivors.predecessors.empty() && merged_order(places, Side::theirs).has_conflict;
}

class Merger {
public:
	Merger(ThreeWay<Node> documents, const std::set<std::string> &keep_mine,
	       std::set<std::string> referenced)
	    : documents_(std::move(documents)), conflicts_(keep_mine), referenced_(std::move(referenced))
	{
	}

	Result<Merged> run() &&
	{
		settle("sets", {Kind::set, "the sets"}, {});
		follow(set_names_, Value::set_ids);
		settle("source_groups", {Kind::group, "the groups"}, {});
		const std::string inbound = model::inbound_group_id;
		settle("inbound", {Kind::inbound, "the inbound rules"},
		       {{}, "", inbound, {inbound, inbound, inbound}});
		follow(group_names_, Value::group_ids);
		follow(decider_names_, Value::rule_name);
		Node document = merge_object(documents_, Kind::document, {});
		auto conflicts = NW_TRY(std::move(conflicts_).list());
		return Merged{std::move(document), std::move(conflicts)};
	}

private:
	void settle(std::string_view key, const List &list, const Survivor &owner)
	{
		const auto lists =
			documents_.transform([&](const Node &document) { return value_at(document, key); });
		if (std::ranges::all_of(all_sides, [&](Side side) { return is_list(lists[side]); }))
			settled_[key] = merge_list(lists, list, owner);
	}

	static bool is_list(const Node &value)
	{
		return value.kind() == Node::Kind::array || value.kind() == Node::Kind::null;
	}

	void follow(const ThreeWay<Renames> &renames, Value reference)
	{
		for (const Side side : all_sides)
			documents_[side] = renames[side].applied_to(documents_[side], reference);
	}

	void note_names(const Survivors &survivors, Kind kind, const Survivor &owner)
	{
		for (const Side side : all_sides) {
			Renames *own = kind == Kind::set     ? &set_names_[side]
				       : kind == Kind::group ? &group_names_[side]
							     : nullptr;
			for (const std::string &name : survivors.deleted_names[side])
				if (own)
					own->add(name, as_deleted(name));
			for (const Survivor &each : survivors.items) {
				const std::string &name = each.own_names[side],
						  &group = owner.own_names[side];
				if (own && !name.empty())
					own->add(name, each.name);
				if (is_ordered(kind) && !name.empty())
					decider_names_[side].add(name, each.name);
				if (is_ordered(kind) && !name.empty() && !group.empty())
					decider_names_[side].add(text(group, '/', name),
								 text(owner.name, '/', each.name));
			}
		}
	}

	Node merge_item(Survivor each, Kind kind)
	{
		ThreeWay<Node> &versions = each.item.versions;
		if (versions.mine.kind() != Node::Kind::object)
			return versions.mine;
		// The order of the list has its own conflict.
		const auto priorities =
			versions.transform([](const Node &node) { return value_at(node, "priority"); });
		const Node priority =
			priorities[changed_side(priorities.transform(content_of)).value_or(Side::theirs)];
		for (const Side side : all_sides) {
			if (name_of(versions[side], kind) != each.name)
				versions[side] = with_member(versions[side], name_key_of(kind),
							     Node::of_text(each.name));
			versions[side] = with_value(versions[side], "priority", priority);
		}
		return merge_object(versions, kind, each);
	}

	Node merge_list(const ThreeWay<Node> &lists, const List &list, const Survivor &owner)
	{
		const Survivors survivors = survivors_of(lists, list, referenced_, conflicts_);
		note_names(survivors, list.kind, owner);
		std::vector<Node> items;
		std::vector<OrderedItem> places;
		for (const Survivor &each : survivors.items) {
			const Node &item = items.emplace_back(merge_item(each, list.kind));
			const Node priority = value_at(item, "priority"), action = value_at(item, "action");
			places.push_back(
				{each.item.ranks, !is_absent(action) && action.text() != "allow",
				 is_absent(priority) ? std::nullopt : std::optional(priority.integer())});
		}
		Order order = merged_order(places, Side::theirs);
		if (is_ordered(list.kind) && (order.has_conflict || moves_a_predecessor(places, survivors)) &&
		    conflicts_.add("Both sides change the order of " + list.label,
				   names_in(lists, list.kind)) == Side::mine)
			order = merged_order(places, Side::mine);
		std::vector<Node> ordered;
		ordered.reserve(items.size());
		for (const std::size_t index : order.items)
			ordered.push_back(items[index]);
		// A list that is written in another order than that of its priorities stays so, if it can.
		for (const Side side : edited_sides)
			if (has_same_items(lists[side], ordered, list.kind))
				return lists[side];
		return list_in_this_order(std::move(ordered), list.kind);
	}

	static bool has_same_items(const Node &list, const std::vector<Node> &ordered, Kind kind)
	{
		const auto is_equal = [](const Node &a, const Node &b) {
			return fingerprint(a) == fingerprint(b);
		};
		return std::ranges::any_of(items_of(list), has_priority) &&
		       std::ranges::equal(in_evaluation_order(items_of(list), kind), ordered, is_equal);
	}

	static ThreeWay<Node> names_in(const ThreeWay<Node> &lists, Kind kind)
	{
		return lists.transform([&](const Node &list) {
			std::vector<Node> names = in_evaluation_order(items_of(list), kind);
			for (Node &each : names)
				each = Node::of_text(name_of(each, kind));
			return Node::of_items(names);
		});
	}

	Side winner_of(const ThreeWay<Node> &values, const std::string &label, const KeyFilter &omits = {})
	{
		const auto side = changed_side(
			values.transform([&](const Node &each) { return fingerprint(each, omits); }));
		return side ? *side : conflicts_.add("Both sides change " + label, values);
	}

	Node merge_member(std::string_view key, const ThreeWay<Node> &values, Kind kind,
			  const Survivor &owner)
	{
		if (kind == Kind::document && settled_.contains(key))
			return settled_.at(key);
		const std::string label =
			owner.label.empty() ? std::string(key) : text(key, " of ", owner.label);
		const auto keys = merges_by_keys(kind) ? keys_of(kind) : std::span<const Key>();
		const auto known = std::ranges::find(keys, key, &Key::name);
		const auto all_are = [&](const auto &is_so) {
			return known != keys.end() &&
			       std::ranges::all_of(all_sides, [&](Side side) { return is_so(values[side]); });
		};
		if (all_are([](const Node &value) { return value.kind() == Node::Kind::object; }) &&
		    known->inside == Kind::sources)
			return merge_object(values, Kind::sources, owner);
		if (all_are(is_list) && (!is_absent(values.mine) || !is_absent(values.theirs)))
			return merge_list(values,
					  {known->inside, "the " + label,
					   known->inside == Kind::rule ? owner.name + '/' : ""},
					  owner);
		return values[winner_of(values, label)];
	}

	Node merge_object(const ThreeWay<Node> &objects, Kind kind, const Survivor &owner)
	{
		const auto is_separate = [&](std::string_view key) {
			return merges_by_keys(kind) || is_free_of_effect(key, kind);
		};
		const Side effect = winner_of(objects, owner.label, is_separate);
		std::vector<std::string_view> keys;
		std::unordered_map<std::string_view, ThreeWay<Node>> values;
		for (const Side side : {effect, opposite(effect), Side::base})
			for (std::size_t index = 0; const Node &key : objects[side].keys()) {
				const auto [place, is_new] = values.try_emplace(key.text());
				place->second[side] = objects[side].items()[index++];
				if (is_new)
					keys.push_back(key.text());
			}
		std::vector<Node> members;
		for (const std::string_view key : keys) {
			const Node &own = values[key][effect];
			Node value = is_separate(key) ? merge_member(key, values[key], kind, owner) : own;
			if (is_absent(value)) // An empty selector stays, because validation must find that
					      // mistake.
				value = is_absent(own) ? own : Node();
			if (value.kind() != Node::Kind::null)
				members.insert(members.end(), {Node::of_text(key), std::move(value)});
		}
		return Node::of_members(members);
	}

	ThreeWay<Node> documents_;
	Conflicts conflicts_;
	std::set<std::string> referenced_;
	std::map<std::string_view, Node> settled_; // lists of the document that are merged already
	ThreeWay<Renames> set_names_, group_names_, decider_names_;
};

Result<Node> read_document(std::string_view text)
{
	auto tree = NW_TRY(syntax_of(text) == Syntax::json ? read_json(text) : read_yaml(text));
	if (tree.kind() != Node::Kind::object)
		return fail(ErrorKind::invalid_argument, "a policy must be a mapping of keys to values");
	return tree;
}

} // namespace

} // namespace merging

Result<Merged> merge_documents(const ThreeWay<std::string_view> &documents,
			       const std::set<std::string> &keep_mine)
{
	const ThreeWay<std::string_view> labels{"base", "mine", "theirs"};
	ThreeWay<Node> trees;
	for (const Side side : all_sides) {
		auto tree = merging::read_document(documents[side]);
		if (!tree)
			return fail(tree.error().kind, text(labels[side], ": ", tree.error().what));
		trees[side] = std::move(*tree);
	}
	auto merged = NW_TRY(merging::Merger(trees, keep_mine, {}).run());
	// Only the result shows whether a deleted set or group is still in use.
	auto referenced = merging::referenced_names(merged.document, Value::set_ids);
	referenced.merge(merging::referenced_names(merged.document, Value::group_ids));
	std::erase_if(referenced,
		      [](const std::string &name) { return !name.ends_with(merging::as_deleted("")); });
	if (referenced.empty())
		return merged;
	return merging::Merger(trees, keep_mine, std::move(referenced)).run();
}

bool has_value(std::string_view text, const Node &value)
{
	const auto tree = merging::read_document(text);
	return tree && merging::fingerprint(*tree) == merging::fingerprint(value);
}

} // namespace neuwerk::policy
