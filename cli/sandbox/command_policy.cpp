// Rewrites the JSON form of a policy.
#include "sandbox/command_policy.h"

#include <algorithm>

namespace neuwerk::cli {

namespace {

Json any_source()
{
	return Json::object({{"cidrs", Json::Array{"0.0.0.0/0"}}});
}

Json group_allowing(const char *id, const Destinations &allowed)
{
	Json::Array rules;
	std::ranges::transform(allowed, std::back_inserter(rules), &Destination::rule);
	return Json::object(
		{{"id", id}, {"mode", "enforce"}, {"sources", any_source()}, {"rules", std::move(rules)}});
}

// For a group or a rule.
void adapt_action(Json &object, const char *key, bool audits)
{
	if (object[key].text() == "deny")
		object.set(key, "reject");
	if (audits)
		object.set("mode", "audit");
}

} // namespace

Json policy_allowing(const Destinations &allowed)
{
	return Json::object({{"default_policy", "deny"},
			     {"source_groups", Json::Array{group_allowing("command", allowed)}}});
}

Json command_policy(const Json &stored, const Destinations &allowed, bool audits)
{
	Json::Array groups = stored["source_groups"].items();
	if (groups.size() == 1)
		groups.front().set("sources", any_source());
	// Groups of equal priority keep their order.
	groups.insert(groups.begin(), group_allowing("--allow", allowed))->set("priority", std::uint64_t{0});
	// Only a group can audit the default. Its rule makes the DNS proxy and the poller check names, even
	// if no other has one.
	Json &last = groups.emplace_back(group_allowing("--default", {{"run.invalid"}}));
	last.set("priority", std::uint64_t{UINT32_MAX});
	last.set("default_action", stored["default_policy"].text() == "allow" ? "allow" : "deny");
	for (Json &group : groups) {
		adapt_action(group, "default_action", audits);
		Json::Array rules = group["rules"].items();
		for (Json &rule : rules)
			adapt_action(rule, "action", audits);
		group.set("rules", std::move(rules));
	}
	Json policy = stored.is_object() ? stored : Json::object();
	policy.set("source_groups", std::move(groups));
	policy.set("tests", Json::Array()); // They describe the policy as it was written.
	policy.set("inbound", Json::Array());
	return policy;
}

bool has_interception(const Json &policy)
{
	return std::ranges::any_of(policy["source_groups"].items(), [](const Json &group) {
		return std::ranges::any_of(group["rules"].items(), [](const Json &rule) {
			return rule["match"]["tls"]["mode"].text() == "intercept";
		});
	});
}

} // namespace neuwerk::cli
