// Converts a request for one rule to an edit, and applies an edit to the model.
#include "policy/edit.h"

#include "base/text.h"
#include "policy/conversion_steps.h"
#include "policy/materialise.h"
#include "policy/read.h"
#include "policy/review.h"

#include <algorithm>

namespace neuwerk::policy {

namespace {

using Place = std::optional<std::uint32_t>;

Result<Place> place_of(const model::SourceGroup &group, std::string_view id, bool is_required)
{
	Place place;
	for (std::uint32_t index = 0; index < group.rules.size(); index++) {
		if (group.rules[index].id != id)
			continue;
		if (place)
			return fail(ErrorKind::conflict,
				    text("group ", quoted(group.id), ": rules[", *place, "] and rules[",
					 index, "] are both named ", quoted(id),
					 ": apply a document in which they differ"));
		place = index;
	}
	if (!place && is_required)
		return fail(ErrorKind::not_found,
			    text("group ", quoted(group.id), " has no rule ", quoted(id)));
	return place;
}

Result<RulePlaces> places_of(const model::Policy &policy, const RuleRequest &request)
{
	const auto group = std::ranges::find(policy.source_groups, request.group, &model::SourceGroup::id);
	if (group == policy.source_groups.end() && request.group == model::inbound_group_id)
		return fail(ErrorKind::not_found,
			    "inbound rules are in no source group: to change one, apply the whole policy");
	if (group == policy.source_groups.end())
		return fail(ErrorKind::not_found, text("the policy has no group ", quoted(request.group)));
	const auto from = place_of(*group, request.rule, !request.text);
	const auto next = request.before ? place_of(*group, *request.before, true) : from;
	if (!from || !next)
		return std::unexpected(from ? next.error() : from.error());
	RulePlaces places{static_cast<std::uint32_t>(group - policy.source_groups.begin()), *from, {}};
	if (request.text)
		places.to = places.after(next->value_or(static_cast<std::uint32_t>(group->rules.size())));
	return places;
}

// The id may be left out: the request has it.
Result<Node> tree_of(std::string_view written, const RuleRequest &request)
{
	auto tree = request.syntax == Syntax::json ? read_json(written) : read_yaml(written);
	if (!tree)
		return fail(tree.error().kind, text("E_JSON: ", tree.error().what));
	if (tree->kind() == Node::Kind::array && tree->items().size() == 1) // cut out of a list of rules
		*tree = tree->items().front();
	if (member(*tree, "source_groups"))
		return fail(ErrorKind::invalid_argument, "E_KEY: this is a whole policy, not one rule");
	if (tree->kind() == Node::Kind::object && !member(*tree, "id"))
		return with_member(*tree, "id", Node::of_text(request.rule));
	return tree;
}

} // namespace

Result<AcceptedEdit> accept_edit(const model::Policy &policy, const RuleRequest &request)
{
	const auto places = NW_TRY(places_of(policy, request));
	if (!request.text)
		return AcceptedEdit{{places, {}}, {}};
	const auto tree = NW_TRY(tree_of(*request.text, request));
	Reading reading(tree, request.writer);
	const Path top;
	const model::Rule rule =
		read_rule(reading, tree, top, 0, {model::Mode::enforce, policy.binds_strictly.is_so});
	if (rule.id != request.rule)
		reading.fail("E_RULE_ID", {top, "id"},
			     text(quoted(rule.id), " is not ", quoted(request.rule),
				  ", the rule that is written"));
	refuse_misleading_rule(reading, top, tree, rule);
	if (reading.failed())
		return std::unexpected(reading.error());
	review_rule(reading, top, rule);
	AcceptedEdit accepted{{places, materialised_rule(tree)}, reading.take_warnings()};
	// Check the rule at the nesting depth that it will have in the document.
	if (const auto again = read_json(text("[[[[", accepted.edit.rule, "]]]]")); !again)
		return fail(ErrorKind::invalid_argument,
			    text("E_JSON: within the document: ", again.error().what));
	return accepted;
}

Result<RuleChange> read_change(const model::Policy &policy, const RuleEdit &edit)
{
	const auto &[index, from, to] = edit.places;
	const model::SourceGroup *group =
		index < policy.source_groups.size() ? &policy.source_groups[index] : nullptr;
	if (!group || (from && *from >= group->rules.size()) ||
	    (to && *to + (from ? 1 : 0) > group->rules.size()))
		return fail(ErrorKind::corrupt, "the edit refers to a position that is not in the policy");
	if (!to)
		return RuleChange{edit.places, {}};
	const auto tree = NW_TRY(read_json(edit.rule));
	Reading reading(tree, Writer::record);
	model::Rule rule = read_rule(reading, tree, Path(), *to, {group->mode, policy.binds_strictly.is_so});
	if (reading.failed())
		return std::unexpected(reading.error());
	return RuleChange{edit.places, std::move(rule)};
}

RuleChange apply(model::Policy &policy, RuleChange change)
{
	const auto [group, from, to] = change.places;
	std::vector<model::Rule> &rules = policy.source_groups[group].rules;
	RuleChange back{change.places.inverse(), from ? std::move(rules[*from]) : model::Rule{}};
	if (to && from == to) {
		rules[*to] = std::move(change.rule);
		return back;
	}
	if (from)
		rules.erase(rules.begin() + *from);
	if (to)
		rules.insert(rules.begin() + *to, std::move(change.rule));
	for (std::uint32_t index = std::min(from.value_or(UINT32_MAX), to.value_or(UINT32_MAX));
	     index < rules.size(); index++)
		if (rules[index].priority_is_place.is_so)
			rules[index].priority = index;
	return back;
}

} // namespace neuwerk::policy
