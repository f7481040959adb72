// Follows the evaluation order of a policy for the command's address.
#include "denials/policy_file.h"

#include "base/address.h"
#include "policy/hosts/syntax/entry.h"
#include "relay/addresses.h"

#include <algorithm>

namespace neuwerk::cli {

namespace {

bool is_enabled(const Json &item)
{
	return item["enabled"].is_null() || item["enabled"].truth();
}

// An item without a priority has its position as one. The result has only positions.
Json::Array in_evaluation_order(const Json &list)
{
	Json::Array items = list.items();
	for (std::uint64_t position = 0; position < items.size(); position++)
		if (items[position]["priority"].is_null())
			items[position].set("priority", position);
	std::ranges::stable_sort(items, {}, [](const Json &item) { return item["priority"].number(); });
	std::erase_if(items, std::not_fn(is_enabled));
	for (Json &item : items)
		item.set("priority", {});
	return items;
}

// Returns the entries of the sets with these names.
std::vector<std::string> entries_of_sets(const Json &document, const Json &names)
{
	std::vector<std::string> entries;
	for (const Json &set : document["sets"].items())
		if (is_enabled(set) && std::ranges::count(names.items(), set["id"].text(), &Json::text) != 0)
			for (const Json &entry : set["entries"].items())
				entries.push_back((entry.is_object() ? entry["value"] : entry).text());
	return entries;
}

std::vector<std::string> sources_of(const Json &document, const Json &group)
{
	std::vector<std::string> sources = entries_of_sets(document, group["sources"]["sets"]);
	for (const char *key : {"cidrs", "ips"})
		std::ranges::transform(group["sources"][key].items(), std::back_inserter(sources),
				       &Json::text);
	return sources;
}

// A source is a network, an address or a range.
bool has_command(const std::string &source)
{
	static const Address command = *parse_address(relay::command_address);
	if (const auto network = parse_address_and_length(source))
		return Network::around(network->address, network->length).contains(command);
	const std::size_t dash = source.find('-');
	const auto first = parse_ipv4(source.substr(0, dash)), last = parse_ipv4(source.substr(dash + 1));
	return first && last && *first <= command && command <= *last;
}

bool is_set(const Json &selector)
{
	const std::string value = selector.text();
	return !value.empty() && value != "false" && value != "any";
}

bool has_any(const Json &rule, std::initializer_list<const char *> keys)
{
	return std::ranges::any_of(keys, [&](const char *key) { return is_set(rule["match"][key]); });
}

bool matches_everything(const Json &rule)
{
	return rule["expires"].is_null() &&
	       std::ranges::none_of(rule["match"].members(), [](const auto &member) {
		       return !member.first.starts_with("x-") && is_set(member.second);
	       });
}

bool allows(const Json &rule)
{
	return rule["action"].text() == "allow";
}

bool has_addresses(const Json &rule)
{
	return has_any(rule, {"dst_cidrs", "dst_ips", "dst_sets"});
}

// A policy without hostnames resolves every name if it allows some traffic to any destination. The rules of
// `run` have hostnames, which would end that. A copy of such a rule for all names opens nothing more.
void keep_names_resolving(const Json &document, Json::Array &groups)
{
	const Json::Array rules = rules_in(groups);
	if (std::ranges::any_of(rules, [&](const Json &rule) {
		    return allows(rule) &&
			   (has_any(rule, {"hosts", "dns_hostname"}) ||
			    std::ranges::any_of(entries_of_sets(document, rule["match"]["dst_sets"]),
						hosts::looks_like_name));
	    }))
		return;
	const auto found = std::ranges::find_if(rules, [](const Json &rule) {
		const std::string protocols = rule["match"]["proto"].text();
		return allows(rule) && !has_addresses(rule) &&
		       std::ranges::none_of(std::array{"esp", "gre", "50", "47"},
					    [&](const char *each) { return protocols.contains(each); });
	});
	if (found == rules.end())
		return;
	Json copy = *found, match = copy["match"];
	match.set("hosts", Json::Array{"*"});
	copy.set("match", std::move(match));
	copy.set("id", "--names");
	Json::Array last = groups.back()["rules"].items();
	last.push_back(std::move(copy));
	groups.back().set("rules", std::move(last));
}

PolicyFile::Default default_of(const Json &action, const Json &mode)
{
	using enum PolicyFile::Default;
	return action.text() == "allow" ? allow : mode.text() == "audit" ? audit : deny;
}

} // namespace

PolicyFile::PolicyFile(std::string file_name, const Json &stored)
    : name(std::move(file_name)), document(stored), otherwise(default_of(stored["default_policy"], {}))
{
	const bool has_one_group = stored["source_groups"].items().size() == 1;
	for (const Json &group : in_evaluation_order(stored["source_groups"])) {
		const std::vector<std::string> sources = sources_of(stored, group);
		if (!has_one_group && std::ranges::none_of(sources, has_command))
			continue;
		mentions_ipv6_ |= std::ranges::any_of(
			sources, [](const std::string &each) { return each.contains(':'); });
		if (!add_group(group))
			break;
	}
	keep_names_resolving(document, groups);
}

// Returns false if the group decides all traffic.
bool PolicyFile::add_group(Json group)
{
	bool decides_all = !group["default_action"].is_null();
	if (decides_all)
		otherwise = default_of(group["default_action"], group["mode"]);
	last_group = group["id"].text();
	Json::Array rules;
	for (Json &rule : in_evaluation_order(group["rules"])) {
		if (rule["match"]["internal"].truth()) // The internal networks are those of `run` itself.
			continue;
		if (rule["mode"].is_null())
			rule.set("mode", group["mode"]);
		if (rule["match_dns_binding"].is_null() && has_any(rule, {"dns_hostname"}))
			rule.set("match_dns_binding", document["match_dns_binding"]);
		const bool only_reports = !allows(rule) && rule["mode"].text() == "audit" &&
					  group["mode"].text() != "audit" && !rule["allow_in_audit"].truth();
		const bool is_last = matches_everything(rule) && !only_reports;
		if (allows(rule) || !is_last)
			rules.push_back(rule);
		if (is_last) {
			otherwise = default_of(rule["action"], rule["mode"]);
			catch_all_rule = rule["id"].text();
			decides_all = true;
			break;
		}
	}
	group.set("default_action", {});
	group.set("rules", std::move(rules));
	groups.push_back(std::move(group));
	return !decides_all;
}

bool PolicyFile::opens_ipv6_unnoticed() const
{
	const Json::Array rules = rules_in(groups);
	const auto has_ipv6 = [](const Json &rule) {
		return rule["match"]["dst_cidrs"].text().contains(':');
	};
	const auto opens = [](const Json &rule) { return allows(rule) && !has_addresses(rule); };
	return !mentions_ipv6_ && std::ranges::none_of(rules, has_ipv6) &&
	       (otherwise != Default::deny || std::ranges::any_of(rules, opens));
}

bool is_enforced_deny(const Json &rule)
{
	return !allows(rule) && rule["mode"].text() != "audit";
}

bool is_intercept_rule(const Json &rule)
{
	return rule["match"]["tls"]["mode"].text() == "intercept";
}

Json::Array rules_in(const Json::Array &groups)
{
	Json::Array rules;
	for (const Json &group : groups)
		std::ranges::copy(group["rules"].items(), std::back_inserter(rules));
	return rules;
}

} // namespace neuwerk::cli
