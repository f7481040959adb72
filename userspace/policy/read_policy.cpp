// Reads the document, its groups and their rules (spec/dataplane §1.2).
#include "policy/read.h"

#include "base/text.h"
#include "policy/conversion.h"
#include "policy/edit.h"
#include "policy/grant_sets.h"

#include <algorithm>
#include <unordered_set>

namespace neuwerk::policy {

namespace {

constexpr std::uint32_t priority_max = 0xffffffff;

model::Mode as_mode(Reading &reading, std::string_view word, const Path &path)
{
	if (word != "audit" && word != "enforce")
		reading.fail("E_JSON", path,
			     text(quoted(word), " is not a mode: audit or enforce, in lower case"));
	return word == "audit" ? model::Mode::audit : model::Mode::enforce;
}

std::uint32_t read_priority(Reading &reading, Object &object, std::size_t index)
{
	const Node *node = object.find("priority");
	return node ? as_number(reading, *node, object.path("priority"), priority_max)
		    : static_cast<std::uint32_t>(index);
}

// Absent: the binding of the document.
bool read_binding(Reading &reading, Object &object, bool inherited)
{
	const auto word = object.optional_text("match_dns_binding");
	if (!word)
		return inherited;
	if (*word != "strict" && *word != "loose")
		reading.fail("E_JSON", object.path("match_dns_binding"),
			     text(quoted(*word), " is not a binding: strict or loose, in lower case"));
	return *word == "strict";
}

// As programs write it that always send every key, and as a list ends that was generated from nothing.
// In the normal form from a person or a record, Neuwerk has added the empty lists.
bool has_empty_destinations(const Node &match, Writer writer)
{
	if (writer != Writer::client && is_normal_form(match, keys_of(Kind::match)))
		return false;
	for (std::size_t i = 0; i < match.keys().size(); i++)
		if ((match.keys()[i].text() == "dst_cidrs" || match.keys()[i].text() == "dst_ips") &&
		    match.items()[i].items().empty())
			return true;
	return false;
}

constexpr std::size_t reserved_rule_limit_count = 1u << 18; // The items may turn out not to be rules.

model::SourceGroup read_group(Reading &reading, const Node &node, const Path &path, std::size_t index,
			      bool strict)
{
	Object object(reading, node, path, Kind::group);
	model::SourceGroup group{};
	group.id = object.required_text("id");
	if (trimmed(group.id).empty())
		reading.fail("E_GROUP_ID", object.path("id"), "blank: a group needs a name");
	(void)object.optional_text("description");
	group.priority = read_priority(reading, object, index);
	group.mode = as_mode(reading, object.required_text("mode"), object.path("mode"));
	if (const Node *sources = object.find_required("sources"))
		group.sources = read_sources(reading, *sources, object.path("sources"));
	if (const Node *rules = member(node, "rules"))
		group.rules.reserve(
			rule_capacity_for(std::min(rules->items().size(), reserved_rule_limit_count)));
	object.each("rules", [&](const Node &item, const Path &at) {
		group.rules.push_back(read_rule(reading, item, at, group.rules.size(), {group.mode, strict}));
	});
	if (const auto word = object.optional_text("default_action"))
		group.default_action = read_action(reading, "E_ACTION", *word, object.path("default_action"),
						   group.default_rejects);
	const auto threat_action = object.optional_text("threat_action");
	group.denies_threats = threat_action == "deny";
	if (threat_action && !group.denies_threats && threat_action != "alert")
		reading.fail("E_ACTION", object.path("threat_action"),
			     text(quoted(*threat_action), " is not alert or deny"));
	group.takes_any_resolver = read_flag(reading, object, "any_resolver");
	group.is_disabled = read_disabled(reading, object);
	constexpr std::string_view others[] = {"description", "priority",
					       "rules"}; // empty, they mean what they say
	object.check_empty(others);
	return group;
}

// A file of somebody else would mean: no groups, everything denied.
void check_is_policy(Reading &reading, const Node &document)
{
	const auto has = [&](std::string_view key) { return member(document, key) != nullptr; };
	const bool is_empty = document.keys().empty();
	if (document.kind() != Node::Kind::object || reading.writer() == Writer::record ||
	    (reading.writer() == Writer::client && (is_empty || has("tests"))))
		return;
	for (const char *key : {"default_policy", "source_groups", "inbound", "mode"})
		if (has(key))
			return;
	std::string_view guess;
	if (has("apiVersion") && has("kind"))
		guess = ": it looks like a Kubernetes object";
	else if (has("dataplane") || has("bootstrap") || has("paths"))
		guess = ": it looks like the configuration of neuwerkd (config.yaml)";
	reading.explain(
		"E_KEY", {},
		text("not a policy: the document has neither source_groups nor default_policy", guess));
}

// The order that the converter has written ends with the first hosts rule, as it did in language 1.
bool read_dns_order(Reading &reading, Object &object, const Node &document, const model::Policy &policy)
{
	const auto word = object.optional_text("dns_order");
	if (word && word != "packet" && word != "first_group")
		reading.fail("E_JSON", object.path("dns_order"),
			     text(quoted(*word), " is not packet or first_group"));
	if (word == "first_group" && has_packet_order(policy) && reading.writer() != Writer::record &&
	    !member(document, conversion_note))
		reading.fail("E_HOST", object.path("dns_order"),
			     "a policy with hosts, feeds or threat_action: deny always has the order packet");
	return word != "first_group";
}

model::Policy read_top(Reading &reading, const Node &document, model::Action default_if_absent)
{
	const Path top;
	Object object(reading, document, top, Kind::document);
	model::Policy policy{};
	if (object.find("mode"))
		reading.fail("E_TOPMODE", object.path("mode"),
			     "top-level policy mode is no longer supported: set mode on groups or rules");
	const auto word = object.optional_text("default_policy");
	policy.default_policy = word ? read_action(reading, "E_DEFAULT", *word, object.path("default_policy"),
						   policy.default_rejects)
				     : default_if_absent;
	const bool strict = read_binding(reading, object, true);
	policy.binds_strictly = {strict};
	std::unordered_set<std::string> ids;
	object.each("source_groups", [&](const Node &item, const Path &at) {
		policy.source_groups.push_back(
			read_group(reading, item, at, policy.source_groups.size(), strict));
		const std::string &id = policy.source_groups.back().id;
		if (!ids.insert(id).second)
			reading.fail("E_GROUP_ID", {at, "id"},
				     text(quoted(id), " is the name of an earlier group"));
	});
	read_inbound(reading, object, policy);
	read_sets(reading, object, policy);
	policy.asks_packet_order = read_dns_order(reading, object, document, policy);
	read_injections(reading, object, policy.injections);
	read_tests(reading, object, policy.tests);
	return policy;
}

} // namespace

model::Rule read_rule(Reading &reading, const Node &node, const Path &path, std::size_t index,
		      Inherited inherited)
{
	Object object(reading, node, path, Kind::rule);
	model::Rule rule{};
	rule.id = object.required_text("id");
	if (rule.id == model::grant_rule_id ||
	    (rule.id == model::threat_rule_id && reading.writer() != Writer::record))
		reading.fail("E_RULE_ID", object.path("id"),
			     text(rule.id, " is reserved: choose another name"));
	(void)object.optional_text("description");
	rule.priority = read_priority(reading, object, index);
	rule.priority_is_place = {!object.find("priority")};
	rule.action = read_action(reading, "E_ACTION", object.required_text("action"), object.path("action"),
				  rule.rejects);
	const auto mode = object.optional_text("mode");
	rule.mode = mode ? as_mode(reading, *mode, object.path("mode")) : inherited.mode;
	rule.expires_s = read_expiry(reading, object);
	if (read_disabled(reading, object))
		rule.expires_s = model::disabled_s;
	rule.allows = {.in_audit = read_flag(reading, object, "allow_in_audit"),
		       .without_sni = read_flag(reading, object, "allow_without_sni"),
		       .private_answers = read_flag(reading, object, "allow_private_answers")};
	rule.is_converted = {member(node, conversion_note) != nullptr};
	if (const Node *match = object.find_required("match")) {
		rule.match = read_match(reading, *match, object.path("match"),
					rule.action == model::Action::allow ||
						(rule.allows.in_audit && rule.mode == model::Mode::audit));
		if (rule.action == model::Action::allow && rule.match.destinations.empty() &&
		    !rule.match.is_internal && rule.match.hosts.empty() &&
		    !has_destination_sets(rule.match) && has_empty_destinations(*match, reading.writer()))
			reading.note_any_destination(rule.id);
	}
	// Without a hostname there is nothing to bind to; normalised away, so that equal policies are equal.
	rule.strict_dns_binding = read_binding(reading, object, inherited.strict_dns_binding) &&
				  rule.match.dns_hostname.has_value();
	if (!rule.match.hosts.empty()) {
		rule.strict_dns_binding = true;
		if (!read_binding(reading, object, true))
			reading.warn(object.path("match_dns_binding"),
				     "loose has no effect on a rule with hosts");
	}
	return rule;
}

model::Action read_action(Reading &reading, std::string_view code, std::string_view word, const Path &path,
			  bool &rejects)
{
	const std::string action = lower(word);
	rejects = action == "reject";
	if (action != "allow" && action != "deny" && !rejects)
		reading.fail(code, path, text(quoted(word), " is not allow, deny or reject"));
	return action == "allow" ? model::Action::allow : model::Action::deny;
}

bool read_flag(Reading &reading, Object &object, std::string_view key)
{
	const Node *node = object.find(key);
	const bool is_boolean = node && node->kind() == Node::Kind::boolean;
	if (node && !is_boolean)
		reading.fail("E_JSON", object.path(key), "expected true or false, without quotes");
	return is_boolean && node->integer() != 0;
}

bool read_disabled(Reading &reading, Object &object)
{
	return object.find("enabled") && !read_flag(reading, object, "enabled");
}

model::Policy read_policy(Reading &reading, const Node &document, model::Action default_if_absent)
{
	model::Policy policy = read_top(reading, document, default_if_absent);
	check_is_policy(reading, document);
	return policy;
}

} // namespace neuwerk::policy
