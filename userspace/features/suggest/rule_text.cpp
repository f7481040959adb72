// Writes rules, groups and tests in the flow style of YAML.
#include "features/suggest/rule_text.h"

#include "base/address.h"
#include "base/text.h"
#include "policy/inspection/http.h"
#include "path/packet.h"
#include "base/yaml/quoting.h"
#include "features/suggest/threat_checks.h"

#include <boost/json.hpp>

namespace neuwerk::suggest {

namespace {

// A word with a letter first and a dot, or with two dots, is neither a number nor a keyword.
std::string yaml_word(std::string_view word)
{
	const bool is_plain =
		yaml::is_plain_word(word) && std::ranges::count(word, '.') >= (word.front() >= 'a' ? 1 : 2);
	return is_plain ? std::string(word) : yaml::double_quoted(word);
}

std::string flow_list(const auto &items, const auto &render)
{
	std::string list;
	for (const auto &item : items)
		list += text(list.empty() ? "" : ", ", render(item));
	return text('[', list, ']');
}

// Rules see the decoded path. A byte that is not ASCII stays encoded, which matches too.
std::string rule_path(const std::string &path)
{
	const std::string decoded = inspection::decoded_path(path).value_or(path);
	const bool is_plain = std::ranges::all_of(
		decoded, [](unsigned char letter) { return letter < 0x7f && letter != '%'; });
	return yaml::double_quoted(is_plain ? decoded : path);
}

std::string http_selectors(const std::vector<Connection> &connections)
{
	std::set<std::string> exact, prefixes;
	std::string method;
	for (const Connection &each : connections) {
		if (!each.call)
			return "";
		method = each.call->method;
		if (each.path_prefix.empty())
			exact.insert(each.call->target);
		else
			prefixes.insert(each.path_prefix);
	}
	return text(", tls: {mode: intercept, http: {request: {methods: [", yaml_word(method), "], path: {",
		    exact.empty() ? "" : "exact: " + flow_list(exact, rule_path),
		    exact.empty() || prefixes.empty() ? "" : ", ",
		    prefixes.empty() ? "" : "prefix: " + flow_list(prefixes, rule_path), "}}}}");
}

// The default priority is the position, and equal priorities follow the document.
template <typename Item>
std::string priority_key(const std::vector<Item> &items, std::size_t before, bool is_explicit)
{
	if (before < items.size())
		return is_explicit || items[before].priority != before
			       ? text(", priority: ", items[before].priority)
			       : "";
	const auto last = std::ranges::max_element(items, {}, &Item::priority);
	return last != items.end() && last->priority >= items.size() ? text(", priority: ", last->priority)
								     : "";
}

// JSON is valid YAML.
std::vector<std::string> rule_lines(const model::SourceGroup &group)
{
	const auto document = boost::json::parse(policy::to_json({.source_groups = {group}}));
	std::vector<std::string> lines;
	for (std::size_t index = 0; index < group.rules.size(); index++) {
		auto rule = document.at_pointer(text("/source_groups/0/rules/", index)).as_object();
		rule.stable_erase("priority");
		rule.stable_erase("mode");
		lines.push_back(serialize(rule));
	}
	return lines;
}

std::string group_yaml(const Evaluator &current, const Place &place, const std::string &id,
		       const std::vector<std::string> &rules)
{
	const model::SourceGroup group = inherited_by(current, place);
	std::vector<std::string> lines = rule_lines(group);
	std::ranges::copy(rules, std::back_inserter(lines));
	return text("{id: ", yaml_word(id), priority_key(current.policy.source_groups, place.group, false),
		    ", mode: ", group.mode == model::Mode::audit ? "audit" : "enforce",
		    group.denies_threats ? ", threat_action: deny" : "",
		    group.takes_any_resolver ? ", any_resolver: true" : "", ", sources: {ips: [",
		    yaml_word(format_address(group.sources.prefixes.front().address)),
		    "]}, rules: ", flow_list(lines, std::identity()), '}');
}

} // namespace

std::string rule_yaml(const model::Policy &policy, const NewRule &rule)
{
	std::string priority;
	if (const Place &place = rule.place; !place.new_group_for) {
		const std::vector<model::Rule> &rules = policy.source_groups[place.group].rules;
		priority = priority_key(rules, place.before,
					place.before < rules.size() &&
						!rules[place.before].priority_is_place.is_so);
	}
	const Connection &first = rule.connections.front();
	const std::string service =
		first.has_ports()
			? "dst_ports: " + flow_list(rule.ports, std::identity())
			: text("icmp_types: [", nw_echo_request(first.packet.protocol), "], icmp_codes: [0]");
	return text("{id: ", yaml_word(rule.id), priority, ", action: allow, match: {",
		    first.hostname.empty() ? "dst_ips: " : "hosts: ", flow_list(rule.destinations, yaml_word),
		    first.network.empty() ? "" : text(", dst_cidrs: [", yaml_word(first.network), ']'),
		    ", proto: ", format_protocol(first.packet.protocol), ", ", service,
		    http_selectors(rule.connections), "}}");
}

std::string test_yaml(const Connection &connection, const std::string &decider)
{
	const model::Packet &packet = connection.packet;
	return text("{from: ", yaml_word(format_address(packet.source)), ", to: ",
		    connection.call ? text(yaml::double_quoted(connection.url()),
					   ", method: ", yaml_word(connection.call->method))
				    : yaml_word(connection.destination()),
		    !connection.hostname.empty() && connection.has_address()
			    ? ", address: " + yaml_word(format_address(packet.destination))
			    : "",
		    ", proto: ", format_protocol(packet.protocol),
		    connection.has_ports() ? text(", dport: ", packet.destination_port) : "",
		    ", expect: allow, rule: ", yaml_word(decider), '}');
}

std::vector<yaml::Insertion> insertions_of(const Evaluator &current, const std::vector<NewRule> &rules)
{
	const model::Policy &policy = current.policy;
	std::map<std::pair<Place, std::string>, std::vector<std::string>> by_place;
	for (const NewRule &rule : rules)
		by_place[{rule.place, rule.group}].push_back(rule_yaml(policy, rule));
	std::vector<yaml::Insertion> insertions;
	std::map<std::size_t, std::vector<std::string>> new_groups;
	for (const auto &[key, lines] : by_place) {
		const auto &[place, group] = key;
		if (place.new_group_for)
			new_groups[place.group].push_back(group_yaml(current, place, group, lines));
		else
			insertions.push_back(
				{text("source_groups[", place.group, ']'), "rules", place.before, lines});
	}
	for (const auto &[before, lines] : new_groups)
		insertions.push_back({"", "source_groups", before, lines});
	return insertions;
}

} // namespace neuwerk::suggest
