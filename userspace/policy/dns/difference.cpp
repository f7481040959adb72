// Derives sample names and packets from the rules, and evaluates each under both policies.
#include "policy/dns/difference.h"

#include "abi/verdict.h"
#include "policy/hosts/hosts.h"
#include "policy/hosts/syntax/regex_entries.h"
#include "policy/dns/connection.h"
#include "path/packet.h"

#include <algorithm>
#include <map>
#include <set>
#include <unordered_set>

namespace neuwerk::names {

namespace {

constexpr std::size_t sample_limit_count = 200'000, entries_per_rule = 64, items_per_list = 16;
constexpr const char *unmentioned_name = "any-name.example";

// Entries that the rule's other version lacks come first.
std::vector<std::string> sample_names(const model::Match &match, const model::Rule *other)
{
	hosts::RegexEntries read =
		match.dns_hostname ? hosts::entries_of_regex(*match.dns_hostname) : hosts::RegexEntries();
	std::vector<std::string> &entries = read.entries;
	std::unordered_set<std::string_view> known;
	if (other)
		known.insert(other->match.hosts.begin(), other->match.hosts.end());
	for (const bool is_known : {false, true})
		for (const std::string &entry : match.hosts)
			if (entries.size() < entries_per_rule && known.contains(entry) == is_known &&
			    !sets::is_set_entry(entry))
				entries.push_back(entry);
	std::vector<std::string> names;
	for (std::string &entry : entries) {
		if (entry == hosts::every_name)
			entry = unmentioned_name;
		for (std::size_t star = 0; (star = entry.find('*')) != std::string::npos;)
			entry.replace(star, 1, "any");
		names.push_back(entry.substr(entry.starts_with('.')));
		if (entry.starts_with('.'))
			names.push_back("any" + entry);
	}
	if (!read.unintended.empty())
		names.push_back(read.unintended);
	return names;
}

template <typename Item>
std::span<const Item> first_items(const std::vector<Item> &items)
{
	return std::span(items).first(std::min(items.size(), items_per_list));
}

std::vector<model::Packet> sample_packets(const model::Match &match, const Network &clients,
					  const std::vector<std::uint16_t> &other_ports)
{
	Address::Bytes bytes = clients.address.bytes();
	bytes.back() |= clients.length < clients.address.bit_count() ? 1 : 0;
	model::Packet packet{Address(bytes), model::placeholder_for(clients.address)};
	for (const Network &network : match.destinations)
		if (network.length != 0 && network.address.is_ipv4() == clients.address.is_ipv4())
			packet.destination = network.address;
	packet.source_port = match.source_ports.empty() ? 49152 : match.source_ports[0].first;
	std::vector<std::uint8_t> protocols = match.more_protocols;
	protocols.insert(protocols.begin(), match.protocol.value_or(NW_PROTOCOL_TCP));
	if (!match.protocol)
		protocols.push_back(NW_PROTOCOL_UDP);
	std::vector<std::uint16_t> ports;
	for (const model::PortRange &range : first_items(match.destination_ports))
		ports.insert(ports.end(), {range.first, range.last});
	ports.insert(ports.end(), other_ports.begin(), other_ports.end());
	std::vector<model::Packet> packets;
	for (const std::uint8_t protocol : first_items(protocols))
		for (const std::uint16_t port : ports) {
			packet.protocol = protocol;
			packet.icmp_type = nw_echo_request(protocol);
			packet.destination_port = port;
			packets.push_back(packet);
		}
	return packets;
}

// A loose rule opens other ports than its own, and a rule that moves may overtake a deny.
std::vector<std::uint16_t> common_ports(const model::Policy &policy)
{
	std::vector<std::uint16_t> ports{443, 22};
	for (const model::SourceGroup &group : policy.source_groups)
		for (const model::Rule &rule : group.rules)
			for (const model::PortRange &range : rule.match.destination_ports)
				if (rule.action == model::Action::deny && ports.size() < items_per_list &&
				    std::ranges::count(ports, range.first) == 0)
					ports.push_back(range.first);
	return ports;
}

struct Sampler {
	const PolicyView &from, &to;
	std::size_t limit_count, sample_count = 0;
	std::set<std::pair<model::Decider, model::Decider>> seen = {};
	std::vector<NamedExample> found = {};
	std::vector<std::uint16_t> ports = common_ports(to.policy);

	[[nodiscard]] bool is_done() const
	{
		return sample_count >= sample_limit_count || found.size() >= limit_count;
	}

	void try_names(const model::SourceGroup &group, const model::Match &match,
		       const std::vector<std::string> &names)
	{
		for (const Network &clients : first_items(group.sources.prefixes))
			for (const model::Packet &packet : sample_packets(match, clients, ports))
				for (auto name = names.begin(); name != names.end() && !is_done();
				     ++name, sample_count++) {
					const nw_decision then =
						predict(from.compiled, from.rules, {packet, *name})
							.with_query();
					const nw_decision now =
						predict(to.compiled, to.rules, {packet, *name}).with_query();
					if ((then.verdict == NW_VERDICT_forwarded_in_xdp) !=
						    (now.verdict == NW_VERDICT_forwarded_in_xdp) &&
					    seen.emplace(model::Decider::of(then), model::Decider::of(now))
						    .second)
						found.push_back({{packet, then, now}, *name});
				}
	}

	// Address rules and defaults need names that no rule mentions to resolve.
	void try_other_names()
	{
		for (const model::SourceGroup &group : to.policy.source_groups) {
			const Address client = group.sources.prefixes.empty()
						       ? Address()
						       : group.sources.prefixes[0].address;
			if (is_done() || from.rules.evaluate(client, unmentioned_name).is_allowed ==
						 to.rules.evaluate(client, unmentioned_name).is_allowed)
				continue;
			try_names(group, {}, {unmentioned_name});
			for (const model::Rule &rule : first_items(group.rules))
				if (!has_names(rule.match) && policy::has_any_destination(rule.match))
					try_names(group, rule.match, {unmentioned_name});
		}
	}

	void try_rules(const model::Policy &policy, const model::Policy &other, bool takes_changed)
	{
		std::map<std::pair<std::string_view, std::string_view>, const model::Rule *> versions;
		for (const model::SourceGroup &group : other.source_groups)
			for (const model::Rule &rule : group.rules)
				if (has_names(rule.match))
					versions[{group.id, rule.id}] = &rule;
		for (const model::SourceGroup &group : policy.source_groups)
			for (const model::Rule &rule : group.rules) {
				if (!has_names(rule.match) || is_done())
					continue;
				const model::Rule *version = versions[{group.id, rule.id}];
				if (takes_changed == (!version || version->match != rule.match ||
						      version->action != rule.action))
					try_names(
						group, rule.match,
						sample_names(rule.match, takes_changed ? version : nullptr));
			}
	}
};

} // namespace

// An unchanged rule comes last. It matters when it has moved, or when its group has changed.
std::vector<NamedExample> differences(const PolicyView &from, const PolicyView &to, std::size_t limit_count)
{
	Sampler sampler{from, to, limit_count};
	if (from.rules.has_hostname_rules() || to.rules.has_hostname_rules())
		sampler.try_other_names();
	const auto sample_of = [](const PolicyView &view) {
		return view.compiled.resolved() ? std::optional(view.compiled.resolved()->sample())
						: std::nullopt;
	};
	const auto old_sample = sample_of(from), new_sample = sample_of(to);
	const model::Policy &then = old_sample ? *old_sample : from.policy,
			    &now = new_sample ? *new_sample : to.policy;
	for (const bool takes_changed : {true, false}) {
		sampler.try_rules(now, then, takes_changed);
		sampler.try_rules(then, now, takes_changed);
	}
	return std::move(sampler.found);
}

} // namespace neuwerk::names
