// Scans the stored JSON of a policy without building a tree of it.
#include "features/suggest/node/rule_index.h"

#include "base/json_scan.h"
#include "base/spelling.h"
#include "base/text.h"
#include "features/suggest/diagnostics.h"
#include "features/suggest/node/responses.h"
#include "policy/hosts/syntax/entry.h"
#include "policy/hosts/syntax/preset_report.h"

namespace neuwerk::daemon {

namespace {

// Stored JSON is compact. A key keeps its quotes, and the items of an array have none.
void for_each_entry(std::string_view json,
		    const std::function<void(std::string_view key, std::string_view value)> &visit)
{
	JsonScan scan(json);
	const char bracket = scan.next();
	if (json.size() <= 2 || (bracket != '{' && bracket != '['))
		return;
	do {
		const std::string_view key = bracket == '{' ? scan.value() : "";
		if (bracket == '{')
			scan.next();
		visit(key, scan.value());
	} while (scan.next() == ',');
}

bool is_set(std::string_view value)
{
	return value != "null" && value != "[]";
}

using Members = std::map<std::string_view, std::string_view>;

// Omits the members that are not set.
Members set_members(std::string_view object)
{
	Members members;
	for_each_entry(object, [&](std::string_view key, std::string_view value) {
		if (is_set(value))
			members[key.substr(1, key.size() - 2)] = value;
	});
	return members;
}

std::string decoded_text(std::string_view json)
{
	boost::json::error_code error;
	const boost::json::value value = boost::json::parse(json, error);
	return value.is_string() ? std::string(value.get_string()) : std::string(json);
}

// Omits the unset keys of a rule and of its match.
std::string without_unset(std::string_view object)
{
	std::string members;
	for_each_entry(object, [&](std::string_view key, std::string_view value) {
		if (is_set(value))
			members += text(members.empty() ? "" : ", ", key, ": ",
					key == R"("match")" ? without_unset(value) : std::string(value));
	});
	return text('{', members, '}');
}

std::string inbound_match(const Members &rule)
{
	std::string members;
	for (const char *key : {"from", "from_sets", "proto", "ports", "to", "forward_to"})
		if (rule.contains(key))
			members += text(members.empty() ? "" : ", ", '"', key, "\": ", rule.at(key));
	return text('{', members, '}');
}

// Prints the document or a group as a block, and each rule on one line. JSON values are valid YAML.
void append_short_yaml(std::string_view object, const std::string &indent, std::string &out)
{
	for_each_entry(object, [&](std::string_view key, std::string_view value) {
		const bool has_groups = key == R"("source_groups")", has_rules = key == R"("rules")";
		if (is_set(value))
			out += text(indent, key, has_groups || has_rules ? ":" : text(": ", value), '\n');
		if (has_groups || has_rules)
			for_each_entry(value, [&](std::string_view, std::string_view item) {
				out += text(indent, has_rules ? "- " + without_unset(item) : "-", '\n');
				if (has_groups)
					append_short_yaml(item, indent + "  ", out);
			});
	});
}

} // namespace

Result<std::string> source_of(const api::PolicyRecord &record)
{
	if (!record.yaml.empty() && policy::syntax_of(record.yaml) == policy::Syntax::yaml)
		return record.yaml;
	if (record.document.size() <= RuleIndex::printed_limit_bytes)
		return policy::to_yaml(record.document);
	std::string yaml;
	append_short_yaml(record.document, "", yaml);
	return yaml;
}

RuleIndex::RuleIndex(const api::PolicyRecord &record) : revision(record.revision)
{
	const bool is_printed = record.yaml.empty() && record.document.size() <= printed_limit_bytes;
	const suggest::RuleLines lines(is_printed ? source_of(record).value_or("") : record.yaml);
	Members document = set_members(record.document);
	for_each_entry(document["source_groups"], [&](std::string_view, std::string_view stored_group) {
		Members group = set_members(stored_group);
		const std::size_t index = groups_.size(), first_row = rows_.size();
		groups_.push_back(decoded_text(group["id"]));
		for_each_entry(group["rules"], [&](std::string_view, std::string_view stored_rule) {
			Members rule = set_members(stored_rule);
			const std::string id = decoded_text(rule["id"]);
			rows_.push_back(
				{index, lines.of(index, rows_.size() - first_row),
				 usage::rule_key(groups_.back(), id), id, lower(decoded_text(rule["action"])),
				 lower(decoded_text(rule.contains("mode") ? rule["mode"] : group["mode"])),
				 without_unset(rule["match"]), decoded_text(rule["expires"]),
				 decoded_text(rule["description"]),
				 rule["enabled"] != "false" && group["enabled"] != "false"});
		});
	});
	if (!document.contains("inbound"))
		return;
	groups_.emplace_back(model::inbound_group_id);
	const std::size_t first_inbound = rows_.size();
	for_each_entry(document["inbound"], [&](std::string_view, std::string_view stored_rule) {
		Members rule = set_members(stored_rule);
		const std::string id = decoded_text(rule["id"]);
		rows_.push_back({groups_.size() - 1, lines.of_inbound(rows_.size() - first_inbound),
				 usage::rule_key(groups_.back(), id), id,
				 rule.contains("action") ? lower(decoded_text(rule["action"])) : "allow",
				 "enforce", inbound_match(rule), decoded_text(rule["expires"]),
				 decoded_text(rule["description"]), rule["enabled"] != "false"});
	});
}

boost::json::array RuleIndex::presets() const
{
	hosts::PresetReport report;
	for (const Row &row : rows_) {
		Members match = set_members(row.match);
		if (!match.contains("hosts"))
			continue;
		std::vector<std::string> entries;
		for_each_entry(match["hosts"], [&](std::string_view, std::string_view written) {
			entries.push_back(hosts::parse_entry(decoded_text(written)).value_or(""));
		});
		report.add_rule(groups_[row.group], row.id, entries);
	}
	return report.items();
}

Result<> RuleIndex::check_group(const std::string &id) const
{
	if (id.empty() || std::ranges::find(groups_, id) != groups_.end())
		return {};
	return fail(ErrorKind::not_found, text("the policy has no source group '", id, '\''));
}

RuleIndex::Page RuleIndex::page(const Query &query, const usage::RuleCounts &counts) const
{
	const std::string search = lower(query.search);
	std::vector<std::pair<const Row *, usage::RuleCount>> found;
	for (const Row &row : rows_) {
		const std::string &group = groups_[row.group];
		if ((!query.group.empty() && group != query.group) ||
		    (!query.rule.empty() && row.id != query.rule) ||
		    (!search.empty() &&
		     !lower(text(group, '/', row.id, ' ', row.match, ' ', row.description)).contains(search)))
			continue;
		const usage::RuleCount count = counts.of(row.key);
		const bool is_counted = group != model::inbound_group_id || row.action == "allow";
		if (!query.unused_since_s ||
		    (is_counted && count.counted_since_s != 0 &&
		     (count.last_used_s == 0 || count.last_used_s < *query.unused_since_s)))
			found.emplace_back(&row, count);
	}
	if (query.order != Order::position)
		std::ranges::stable_sort(found, std::greater(), [&](const auto &each) {
			return query.order == Order::hits
				       ? each.second.hits
				       : static_cast<std::uint64_t>(each.second.last_used_s);
		});
	Page result{{}, found.size()};
	for (std::size_t at = query.offset; at < found.size() && result.items.size() < query.limit; at++)
		result.items.push_back(to_json(*found[at].first, found[at].second));
	return result;
}

boost::json::object RuleIndex::to_json(const Row &row, const usage::RuleCount &count) const
{
	boost::json::error_code error;
	return {{"group", groups_[row.group]},
		{"rule", row.id},
		{"description", row.description},
		{"enabled", row.is_enabled},
		{"action", row.action},
		{"mode", row.mode},
		{"match", boost::json::parse(row.match, error)},
		{"expires", row.expires.empty() ? boost::json::value() : boost::json::value(row.expires)},
		{"line", null_if_unset(row.line)},
		{"hits", count.hits},
		{"last_used", null_if_unset(count.last_used_s)},
		{"counted_since", null_if_unset(count.counted_since_s)}};
}

} // namespace neuwerk::daemon
