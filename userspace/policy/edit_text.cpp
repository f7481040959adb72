// Finds, removes and inserts rules in the text of a stored document, and keeps all other bytes.
#include "policy/edit.h"

#include "base/address.h"
#include "base/json_scan.h"
#include "base/text.h"
#include "policy/document/document.h"

#include <map>

namespace neuwerk::policy {

namespace {

using Items = std::vector<std::string_view>;

// Empty: the object has no such key.
std::string_view value_at(std::string_view object, std::string_view quoted_key)
{
	JsonScan scan(object);
	for (char before = scan.next(); before == '{' || before == ','; before = scan.next()) {
		const std::string_view key = scan.value();
		scan.next();
		if (const std::string_view value = scan.value(); key == quoted_key)
			return value;
	}
	return {};
}

Items items_of(std::string_view list)
{
	Items items;
	JsonScan scan(list);
	for (char before = scan.next(); before == '[' || before == ','; before = scan.next())
		if (const std::string_view item = scan.value(); !item.empty())
			items.push_back(item);
	return items;
}

Items groups_of(std::string_view stored)
{
	return items_of(value_at(stored, R"("source_groups")"));
}

std::string_view rules_of(std::string_view group)
{
	return value_at(group, R"("rules")");
}

std::string id_of(std::string_view object)
{
	const std::string_view id = value_at(object, R"("id")");
	if (id.size() >= 2 && !id.contains('\\'))
		return std::string(id.substr(1, id.size() - 2));
	return std::string(read_json(id).value_or(Node()).text());
}

std::unexpected<Error> misfit()
{
	return fail(ErrorKind::corrupt, "the edit refers to a position that is not in the document");
}

} // namespace

std::string to_json(const RuleEdit &edit)
{
	const auto &[group, from, to] = edit.places;
	return text(R"({"group":)", group, from ? text(R"(,"from":)", *from) : "",
		    to ? text(R"(,"to":)", *to, R"(,"rule":)", edit.rule) : "", '}');
}

Result<RuleEdit> edit_of(std::string_view json)
{
	const auto place = [&](std::string_view key) -> std::optional<std::uint32_t> {
		const auto number = parse_number(value_at(json, key), INT32_MAX);
		return number ? std::optional(static_cast<std::uint32_t>(*number)) : std::nullopt;
	};
	const auto group = place(R"("group")"), from = place(R"("from")"), to = place(R"("to")");
	const std::string_view rule = value_at(json, R"("rule")");
	if (!group || (!from && !to) || to.has_value() != rule.starts_with('{'))
		return fail(ErrorKind::corrupt, "not an edit of a rule");
	return RuleEdit{{*group, from, to}, std::string(rule)};
}

model::Policy outline_of(std::string_view stored)
{
	model::Policy outline{};
	outline.binds_strictly = {value_at(stored, R"("match_dns_binding")") != R"("loose")"};
	for (const std::string_view written : groups_of(stored)) {
		model::SourceGroup &group = outline.source_groups.emplace_back();
		group.id = id_of(written);
		for (const std::string_view rule : items_of(rules_of(written)))
			group.rules.emplace_back().id = id_of(rule);
	}
	return outline;
}

Result<std::string> stored_rule(std::string_view stored, std::string_view group, std::string_view rule)
{
	return accept_edit(outline_of(stored), {.group = group, .rule = rule})
		.transform([&](const AcceptedEdit &removal) {
			const RulePlaces &places = removal.edit.places;
			return std::string(
				items_of(rules_of(groups_of(stored)[places.group]))[places.from.value_or(0)]);
		});
}

Result<std::string> edited(std::string_view stored, std::span<const RuleEdit> edits)
{
	struct List {
		std::string_view before;
		Items rules;
	};
	const Items groups = groups_of(stored);
	std::map<std::uint32_t, List> lists;
	std::size_t most_bytes = stored.size();
	for (const auto &[places, rule] : edits) {
		if (places.group >= groups.size())
			return misfit();
		auto &[before, rules] = lists[places.group];
		if (before.empty())
			rules = items_of(before = rules_of(groups[places.group]));
		if (before.empty() || (places.from && *places.from >= rules.size()))
			return misfit();
		if (places.from)
			rules.erase(rules.begin() + *places.from);
		if (places.to > rules.size())
			return misfit();
		if (places.to)
			rules.insert(rules.begin() + *places.to, rule);
		most_bytes += rule.size() + 1;
	}
	std::string out;
	out.reserve(most_bytes);
	auto copied = stored.begin();
	for (const auto &[group, list] : lists) {
		out.append(copied, list.before.begin()).append("[");
		for (const std::string_view &rule : list.rules)
			out.append(&rule == list.rules.data() ? "" : ",").append(rule);
		out += ']';
		copied = list.before.end();
	}
	out.append(copied, stored.end());
	return out;
}

// Each value except the outermost follows a comma or a bracket.
void StoredSize::add(std::string_view json)
{
	std::uint32_t count = 1;
	for (const char c : json)
		count += c == ',' || (c | ('[' ^ '{')) == '{';
	values += count;
	bytes += json.size() + 1;
}

bool StoredSize::is_within_limits() const
{
	return bytes <= stored_limit_bytes && values <= node_limit;
}

} // namespace neuwerk::policy
