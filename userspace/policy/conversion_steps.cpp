// Edits the rules in the tree of a document.
#include "policy/conversion_steps.h"

#include "base/text.h"
#include "policy/grant_sets.h"
#include "policy/materialise.h"
#include "policy/model/rule_traits.h"

#include <algorithm>
#include <array>
#include <set>

namespace neuwerk::policy {

namespace {

constexpr std::array<std::string_view, 3> permission_keys{"allow_in_audit", "allow_private_answers",
							  "allow_without_sni"};
constexpr std::array<std::string_view, 2> messages{"request", "response"};

using Keys = std::span<const std::string_view>;

// Null counts as absent.
const Node *find(const Node &object, Keys path)
{
	const Node *node = &object;
	for (const std::string_view key : path)
		node = node ? member(*node, key) : nullptr;
	return node && node->kind() != Node::Kind::null ? node : nullptr;
}

const Node *find(const Node &object, std::string_view key)
{
	return find(object, Keys(&key, 1));
}

std::span<const Node> items_at(const Node &object, std::string_view key)
{
	const Node *list = member(object, key);
	return list ? list->items() : std::span<const Node>();
}

// All objects on the path exist.
Node with_value(const Node &object, Keys path, Node value)
{
	if (path.size() > 1)
		value = with_value(*member(object, path.front()), path.subspan(1), std::move(value));
	return with_member(object, path.front(), std::move(value));
}

std::array<std::string_view, 5> headers_path(std::string_view message)
{
	return {"match", "tls", "http", message, "headers"};
}

bool has_header_list(const Node &rule, std::string_view message, std::string_view key)
{
	const Node *headers = find(rule, headers_path(message));
	return headers && !items_at(*headers, key).empty();
}

void move_header_list(Node &rule, std::string_view message, std::string_view from, std::string_view to)
{
	const Node headers = *find(rule, headers_path(message));
	std::vector<Node> names;
	for (const std::string_view key : {to, from})
		std::ranges::copy(items_at(headers, key), std::back_inserter(names));
	rule = with_value(rule, headers_path(message),
			  with_member(without_member(headers, from), to, Node::of_items(names)));
}

// Calls `edit` with each rule, its group's index and its own.
void edit_rules(Node &document, const auto &edit)
{
	const std::span<const Node> written = items_at(document, "source_groups");
	std::vector<Node> groups(written.begin(), written.end());
	for (std::size_t group = 0; group < groups.size(); group++) {
		const std::span<const Node> before = items_at(groups[group], "rules");
		std::vector<Node> rules(before.begin(), before.end());
		for (std::size_t rule = 0; rule < rules.size(); rule++)
			edit(rules[rule], group, rule);
		if (!rules.empty())
			groups[group] = with_member(groups[group], "rules", Node::of_items(rules));
	}
	if (!groups.empty())
		document = with_member(document, "source_groups", Node::of_items(groups));
}

// Sets keys of one rule or of the document, and records them.
struct ObjectEditor {
	void set(std::string_view key, Node value, std::string_view inside = {})
	{
		edits.push_back({path(inside), std::string(key), write_json(value, Layout::compact)});
		const std::array keys{inside, key};
		object = with_value(object, Keys(keys).subspan(inside.empty() ? 1 : 0), std::move(value));
		add_note();
	}

	// Returns whether the rule had such a list.
	bool rename_header_list(std::string_view from, std::string_view to)
	{
		const std::size_t count = edits.size();
		for (const std::string_view message : messages)
			if (has_header_list(object, message, from)) {
				move_header_list(object, message, from, to);
				edits.push_back({.owner = path(text("match.tls.http.", message, ".headers")),
						 .key = std::string(to),
						 .old_key = std::string(from)});
			}
		return edits.size() != count;
	}

	void rename_deny_present()
	{
		if (rename_header_list("deny_present", "require_absent"))
			add_note();
	}

	void add_note()
	{
		if (!member(object, conversion_note)) {
			object = with_member(object, conversion_note, Node::of_boolean(true));
			edits.push_back({path({}), std::string(conversion_note), "true"});
		}
	}

	[[nodiscard]] std::string path(std::string_view inside) const
	{
		return place ? text("source_groups[", place->first, "].rules[", place->second, ']',
				    inside.empty() ? "" : ".", inside)
			     : "";
	}

	Node &object;
	KeyEdits &edits;
	std::optional<std::pair<std::size_t, std::size_t>> place = {}; // of a rule
};

std::set<std::string_view> sets_with_wildcards(const model::Policy &policy)
{
	std::set<std::string_view> ids;
	for (const model::NamedSet &set : policy.sets)
		if (!set.feeds.empty() || std::ranges::any_of(set.entries, [](const model::SetEntry &entry) {
			    return entry.is_hostname() && !is_exact_host(entry.text);
		    }))
			ids.insert(set.id);
	return ids;
}

bool needs_private_answers(const model::Rule &rule, const std::set<std::string_view> &wildcard_sets)
{
	const model::Match &match = rule.match;
	const auto has_wildcards = [&](const std::string &id) { return wildcard_sets.contains(id); };
	return opens_only_public(rule) ||
	       (rule.action == model::Action::allow && !rule.allows.private_answers && match.sets &&
		match.hosts.empty() && !match.is_internal &&
		std::ranges::any_of(match.sets->destinations, has_wildcards));
}

} // namespace

bool allows_any_server(const model::Rule &rule)
{
	const model::Match &match = rule.match;
	return rule.action == model::Action::allow && match.tls && match.tls->sni &&
	       !rule.strict_dns_binding && match.destinations.empty() && !has_destination_sets(match);
}

KeyEdits keep_first_group_order(Node &document, const model::Policy &policy)
{
	KeyEdits edits;
	// A policy that denies everything resolves no name in either order.
	if (!find(document, "dns_order") && !needs_packet_order(policy) &&
	    (!policy.source_groups.empty() || policy.default_policy == model::Action::allow))
		ObjectEditor{document, edits}.set("dns_order", Node::of_text("first_group"));
	return edits;
}

bool drop_outdated_order(Node &document, const model::Policy &policy)
{
	if (policy.asks_packet_order || !needs_packet_order(policy) || !member(document, conversion_note))
		return false;
	document = without_member(without_member(document, "dns_order"), conversion_note);
	return true;
}

KeyEdits convert_from_language_1(Node &document, const model::Policy &policy)
{
	KeyEdits edits = keep_first_group_order(document, policy);
	const bool has_binding = find(document, "match_dns_binding") != nullptr;
	const std::set<std::string_view> wildcard_sets = sets_with_wildcards(policy);
	edit_rules(document, [&](Node &node, std::size_t group, std::size_t index) {
		const model::Rule &rule = policy.source_groups[group].rules[index];
		ObjectEditor editor{node, edits, {{group, index}}};
		std::optional<model::Rule> loose;
		if (rule.match.dns_hostname && !has_binding && !find(node, "match_dns_binding"))
			loose.emplace(rule).strict_dns_binding = false;
		// The keys that language 1 lacks come first, where they also return to after their removal.
		if (only_reports(policy.source_groups[group], rule) && !rule.match.is_internal)
			editor.set("allow_in_audit", Node::of_boolean(true));
		if (needs_private_answers(loose ? *loose : rule, wildcard_sets))
			editor.set("allow_private_answers", Node::of_boolean(true));
		if (loose)
			editor.set("match_dns_binding", Node::of_text("loose"));
		if (allows_any_server(loose ? *loose : rule))
			editor.set(
				"dst_cidrs",
				Node::of_items(std::array{Node::of_text("0.0.0.0/0"), Node::of_text("::/0")}),
				"match");
		if (rule.action == model::Action::deny)
			editor.rename_deny_present();
	});
	return edits;
}

// Disabling a deny rule could open traffic, so it keeps its meaning.
KeyEdits disable_misleading_rules(Node &document, const model::Policy &policy)
{
	KeyEdits edits;
	edit_rules(document, [&](Node &node, std::size_t group, std::size_t index) {
		const model::Rule &rule = policy.source_groups[group].rules[index];
		ObjectEditor editor{node, edits, {{group, index}}};
		if (allows_any_server(rule) && is_enabled(rule))
			editor.set("enabled", Node::of_boolean(false));
		if (rule.action == model::Action::deny)
			editor.rename_deny_present();
	});
	return edits;
}

void refuse_misleading_rule(Reading &reading, const Path &path, const Node &node, const model::Rule &rule)
{
	if (!rule.match.tls)
		return;
	const Path match(path, "match"), tls(match, "tls"), http(tls, "http");
	if (allows_any_server(rule) && is_enabled(rule))
		reading.fail("E_ANY_SERVER", {tls, "sni"},
			     "a client can send this server name to any address, so the rule would reach "
			     "every server: add hosts with the same names, or dst_cidrs ([0.0.0.0/0, '::/0'] "
			     "for every server)");
	for (const std::string_view message : messages)
		if (const Path in_message(http, message), headers(in_message, "headers");
		    rule.action == model::Action::deny && has_header_list(node, message, "deny_present"))
			reading.fail("E_HEADERS", {headers, "deny_present"},
				     "in a deny rule, this would deny messages without the header: use "
				     "require_present to deny messages with it, or require_absent to deny "
				     "those without it");
}

void refuse_misleading_rules(Reading &reading, const Node &document, const model::Policy &policy)
{
	const Path top, groups(top, "source_groups");
	for (std::size_t group = 0; group < policy.source_groups.size(); group++) {
		const Path in_group(groups, group), rules(in_group, "rules");
		const auto nodes = items_at(items_at(document, "source_groups")[group], "rules");
		for (std::size_t index = 0; index < nodes.size(); index++)
			refuse_misleading_rule(reading, {rules, index}, nodes[index],
					       policy.source_groups[group].rules[index]);
	}
}

// Language 1 always allows in audit mode and opens private addresses, and it has no key for a missing name.
void note_new_keys(const Node &document, Accepted &accepted)
{
	for (const Node &group : items_at(document, "source_groups"))
		for (const Node &rule : items_at(group, "rules")) {
			const MemberFinder members(rule);
			accepted.has_new_keys |= members.find(conversion_note) != nullptr;
			for (const std::string_view message : messages)
				accepted.has_new_keys |= has_header_list(rule, message, "require_absent");
			for (const std::string_view key : permission_keys) {
				const Node *value = members.find(key);
				if (!value || value->kind() == Node::Kind::null)
					continue;
				accepted.has_new_keys = true;
				if (const bool is_set = value->integer() != 0;
				    is_set == (key == "allow_without_sni") &&
				    accepted.key_beyond_language_1.empty())
					accepted.key_beyond_language_1 =
						text(key, is_set ? ": true" : ": false");
			}
		}
}

KeyEdits remove_newer_keys(Node &document)
{
	KeyEdits edits;
	edit_rules(document, [&](Node &rule, std::size_t group, std::size_t index) {
		ObjectEditor editor{rule, edits, {{group, index}}};
		for (const std::string_view key : permission_keys)
			if (member(rule, key)) {
				rule = without_member(rule, key);
				edits.push_back({.owner = editor.path({}), .old_key = std::string(key)});
			}
		(void)editor.rename_header_list("require_absent", "deny_present");
	});
	return edits;
}

} // namespace neuwerk::policy
