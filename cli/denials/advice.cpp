// Runs policy tests against a variant of the command's policy. That applies nothing and sends no traffic.
#include "denials/advice.h"

#include "base/address.h"
#include "base/text.h"
#include "relay/addresses.h"

#include <algorithm>

namespace neuwerk::cli {

namespace {

constexpr std::size_t test_limit_count = 10'000; // of one document

// `target` has one host and one port.
Json test_of(const Destination &target)
{
	const bool is_ipv6 = target.host.contains(':');
	Json test = Json::object({{"from", is_ipv6 ? relay::command_address6 : relay::command_address},
				  {"to", target.method.empty() ? target.host : target.url()},
				  {"expect", "allow"}});
	if (!target.method.empty()) {
		test.set("method", target.method);
	} else if (target.protocol == "icmp") {
		test.set("proto", is_ipv6 ? "icmpv6" : "icmp");
	} else {
		test.set("proto", target.protocol);
		test.set("dport", std::uint64_t{target.port == 0 ? https_port : target.port});
	}
	return test;
}

// Returns one result for each target.
Result<Json::Array> evaluate(Client &client, CommandPolicy policy, const std::vector<Destination> &targets)
{
	policy.audits = false;
	Json::Array tests;
	std::ranges::transform(targets, std::back_inserter(tests), test_of);
	Json document = policy.document();
	document.set("tests", std::move(tests));
	const auto answer = NW_TRY(client.send_json("POST", "/api/v1/policy/test", document));
	if (answer.json["tests"].items().size() != targets.size())
		return fail(ErrorKind::internal, "the appliance has skipped a test");
	return answer.json["tests"].items();
}

bool is_allowed_by_option(const Json &result)
{
	return result["allowed"].truth() && result["group"].text() == allow_group;
}

// Returns a name or an address that the entry covers.
std::string sample_of(std::string entry)
{
	if (const auto network = parse_network(entry))
		return format_address(network->address);
	std::ranges::replace(entry, '*', 'x');
	return entry.substr(entry.starts_with('.') ? 1 : 0);
}

bool has_host(const Destination &allowed, const std::string &host)
{
	const auto network = parse_network(allowed.host);
	const auto address = parse_address(host);
	return network ? address && network->contains(*address) : !address && covers(allowed.host, host);
}

// The hosts of the rules find a deny that covers only a part of a wildcard or a network.
std::vector<Destination> probes_of(const Destination &allowed, const std::set<std::string> &rule_hosts)
{
	std::set<std::string> hosts{sample_of(allowed.host)};
	std::ranges::copy_if(rule_hosts, std::inserter(hosts, hosts.end()),
			     [&](const std::string &host) { return has_host(allowed, host); });
	std::vector<Destination> probes;
	for (const std::string &host : hosts) {
		Destination &probe = probes.emplace_back(allowed);
		probe.host = host;
		std::ranges::replace(probe.path, '*', 'x');
		if (allowed.port == 0 && allowed.protocol == "tcp")
			probes.push_back({host, "tcp", http_port});
	}
	return probes;
}

} // namespace

void advise(Client client, const CommandPolicy &policy, std::vector<Denial> &denials)
{
	CommandPolicy candidate = policy;
	std::vector<Destination> offers;
	std::vector<Denial *> offered;
	for (Denial &denial : denials) {
		if (!denial.cause.empty())
			continue;
		const auto offer =
			Destination::parse(denial.guess ? denial.guess->spelling() : denial.subject());
		if (!offer || offers.size() == test_limit_count) {
			denial.cause = offer ? "too many denials to evaluate" : "no option can express it";
			continue;
		}
		if (policy.allowed.contains(*offer)) {
			denial.cause =
				"it is allowed, but the address was not the answer to a lookup of this name";
			continue;
		}
		candidate.allowed.insert(*offer);
		offers.push_back(*offer);
		offered.push_back(&denial);
	}
	if (offers.empty())
		return;
	const auto results = evaluate(client, std::move(candidate), offers);
	for (std::size_t position = 0; position < offers.size(); position++)
		if (!results)
			offered[position]->cause = "no option could be evaluated: " + results.error().what;
		else if (is_allowed_by_option((*results)[position]))
			offered[position]->advice = offers[position];
		else
			offered[position]->cause = "no option allows it";
}

Result<std::vector<std::string>> overridden_rules(Client client, const CommandPolicy &policy)
{
	std::map<std::string, bool> is_deny; // of the rules that restrict, by group and id
	std::set<std::string> rule_hosts;
	for (const Json &group : policy.file_groups())
		for (const Json &rule : group["rules"].items()) {
			if (!is_enforced_deny(rule) && !is_intercept_rule(rule))
				continue;
			is_deny[text(group["id"].text(), '/', rule["id"].text())] = is_enforced_deny(rule);
			for (const char *key : {"hosts", "dst_ips", "dst_cidrs"})
				for (const Json &entry : rule["match"][key].items())
					rule_hosts.insert(sample_of(entry.text()));
		}
	std::vector<Destination> probes;
	std::vector<const Destination *> owners;
	for (const Destination &allowed : policy.allowed)
		for (Destination &probe : probes_of(allowed, rule_hosts))
			if (!is_deny.empty() && probes.size() < test_limit_count) {
				probes.push_back(std::move(probe));
				owners.push_back(&allowed);
			}
	if (probes.empty())
		return {};
	CommandPolicy without_options = policy;
	without_options.allowed.clear();
	return evaluate(client, std::move(without_options), probes)
		.transform([&](const Json::Array &results) {
			std::set<std::string> warnings;
			for (std::size_t position = 0; position < results.size(); position++) {
				const Json &result = results[position];
				const auto rule = is_deny.find(
					text(result["group"].text(), '/', result["rule"].text()));
				if (rule == is_deny.end() ||
				    (!rule->second && !owners[position]->method.empty()))
					continue;
				warnings.insert(text(owners[position]->option(), " overrides the ",
						     rule->second ? "deny rule " : "HTTP rule ",
						     rule->first));
			}
			return std::vector(warnings.begin(), warnings.end());
		});
}

} // namespace neuwerk::cli
