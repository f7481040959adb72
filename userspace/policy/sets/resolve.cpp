// Replaces each rule that refers to sets by its parts, which have the same id and follow each other.
#include "policy/sets/sets.h"

#include "base/networks.h"
#include "base/syntax_fault.h"
#include "base/text.h"
#include "policy/model/order.h"
#include "policy/model/rule_traits.h"
#include "path/packet.h"
#include "policy/sets/aliases.h"

#include <algorithm>

namespace neuwerk::policy {

namespace {

using Matches = std::vector<model::Match>;

constexpr std::size_t example_count = 8;       // of one address set
constexpr Network no_destination{ipv4(0), 32}; // The packet pipeline drops such packets before the policy.

// Limits a match to some ports of one protocol. Returns nothing if no packet is left.
std::optional<model::Match> limited(model::Match match, std::uint8_t protocol,
				    std::span<const std::uint16_t> ports)
{
	if ((match.protocol && match.protocol != protocol &&
	     std::ranges::count(match.more_protocols, protocol) == 0) ||
	    (match.tls && protocol != NW_PROTOCOL_TCP) || !match.icmp_types.empty() ||
	    !match.icmp_codes.empty())
		return std::nullopt;
	std::vector<model::PortRange> both;
	for (const std::uint16_t port : ports)
		if (covers_port(match, port))
			both.push_back({port, port});
	match.protocol = protocol;
	match.more_protocols.clear();
	match.destination_ports = std::move(both);
	return match.destination_ports.empty() ? std::nullopt : std::optional(std::move(match));
}

class Resolver {
public:
	Resolver(const SetBindings &bindings, Resolved &out) : bindings_(bindings), out_(out)
	{
		for (const model::NamedSet &set : out.written.sets) {
			sets_[set.id] = &set;
			if (std::ranges::any_of(set.entries, &model::SetEntry::is_hostname))
				with_names_.insert(set.id);
		}
	}

	Result<> resolve(model::SourceGroup &group)
	{
		if (std::exchange(group.is_disabled, false))
			group.sources = {};
		NW_TRY(add_sources(std::exchange(group.sources.sets, {}), group.sources.prefixes));
		if (group.denies_threats ||
		    std::ranges::any_of(group.rules, [](const auto &rule) { return uses_sets(rule); }))
			resolve_rules(group);
		if (expanded_count_ <= expanded_limit_count)
			return {};
		return fail(ErrorKind::resource_exhausted,
			    text("the policy does not fit: group ", quoted(group.id), ": sets add more than ",
				 expanded_limit_count, " entries to the rules: upload large sets as feeds"));
	}

	Result<> resolve(model::InboundRule &rule)
	{
		NW_TRY(add_sources(std::exchange(rule.source_sets, {}), rule.sources));
		if (has_expired(std::exchange(rule.expires_s, model::never_s)))
			rule.sources.clear();
		if (expanded_count_ <= expanded_limit_count)
			return {};
		return fail(ErrorKind::resource_exhausted,
			    text("the policy does not fit: inbound rule ", quoted(rule.id),
				 ": sets add more than ", expanded_limit_count, " entries to the rules"));
	}

private:
	struct Content {
		std::vector<Network> networks;
		std::vector<std::string> hosts;
		std::vector<model::PortRange> ports;
		std::set<std::string> feeds;
	};

	bool has_expired(std::int64_t expires_s)
	{
		if (expires_s <= bindings_.now_s)
			out_.from_s = std::max(out_.from_s, expires_s);
		else
			out_.until_s = std::min(out_.until_s, expires_s);
		return expires_s <= bindings_.now_s;
	}

	Content content_of(std::span<const std::string> ids)
	{
		Content content;
		for (const std::string &id : ids) {
			if (!sets_.contains(id) || sets_.at(id)->is_disabled ||
			    expanded_count_ > expanded_limit_count)
				continue;
			const model::NamedSet &set = *sets_.at(id);
			content.feeds.insert(set.feeds.begin(), set.feeds.end());
			for (const model::SetEntry &entry : set.entries) {
				expanded_count_ += std::max<std::size_t>(entry.networks.size(), 1);
				if (has_expired(entry.expires_s))
					continue;
				std::ranges::copy(entry.networks, std::back_inserter(content.networks));
				if (entry.ports)
					content.ports.push_back(*entry.ports);
				if (entry.is_hostname())
					content.hosts.push_back(entry.text);
			}
		}
		return content;
	}

	[[nodiscard]] const FeedBinding &feed_named(const std::string &name) const
	{
		static const FeedBinding unknown;
		const auto found = bindings_.feeds.find(name);
		return found == bindings_.feeds.end() ? unknown : found->second;
	}

	Result<> add_sources(std::span<const std::string> ids, std::vector<Network> &networks)
	{
		const Content content = content_of(ids);
		std::ranges::copy(content.networks, std::back_inserter(networks));
		for (const std::string &name : content.feeds)
			NW_TRY(add_source_feed(name, networks));
		return {};
	}

	Result<> add_source_feed(const std::string &name, std::vector<Network> &networks)
	{
		out_.source_feeds.insert(name);
		const FeedBinding &feed = feed_named(name);
		const std::size_t before = networks.size();
		for (const FeedPart &part : feed.parts)
			std::ranges::copy(feed.networks(part.set, source_feed_limit_count + 1),
					  std::back_inserter(networks));
		expanded_count_ += networks.size() - before;
		if (networks.size() - before <= source_feed_limit_count)
			return {};
		return fail(ErrorKind::resource_exhausted,
			    text("feed ", quoted(name), " has more than ", source_feed_limit_count,
				 " networks, which is the limit for sources"));
	}

	// `base` has no destinations.
	void add_feed(const std::string &name, const model::Match &base, Matches &parts)
	{
		out_.destination_feeds.insert(name);
		const FeedBinding &feed = feed_named(name);
		for (const FeedPart &part : feed.parts) {
			if (part.has_addresses && !out_.set_examples.contains(part.set))
				out_.set_examples[part.set] = feed.networks(part.set, example_count);
			const bool has_ports = !part.tcp.empty() || !part.udp.empty();
			for (const auto &match : {has_ports ? limited(base, NW_PROTOCOL_TCP, part.tcp) : base,
						  limited(base, NW_PROTOCOL_UDP, part.udp)})
				if (match)
					add_feed_part(part, *match, parts);
		}
	}

	void add_feed_part(const FeedPart &part, const model::Match &match, Matches &parts)
	{
		expanded_count_ +=
			1 + part.patterns.size() + match.hosts.size() + match.destination_ports.size();
		if (part.has_addresses)
			parts.emplace_back(match).address_set = part.set;
		if (!match.hosts.empty() || (!part.has_names && part.patterns.empty()))
			return;
		std::vector<std::string> &hosts = parts.emplace_back(match).hosts = part.patterns;
		if (part.has_names)
			hosts.push_back(sets::host_entry_of(part.set));
	}

	// Returns false if the sets leave no port, because an empty list would match all.
	bool add_ports(std::span<const std::string> ids, std::vector<model::PortRange> &ports)
	{
		std::ranges::copy(content_of(ids).ports, std::back_inserter(ports));
		return ids.empty() || !ports.empty();
	}

	Matches parts_of(const model::Rule &rule)
	{
		model::Match base = rule.match;
		const model::SetReferences used =
			base.sets ? *std::exchange(base.sets, {}) : model::SetReferences();
		if (has_expired(rule.expires_s) || expanded_count_ > expanded_limit_count ||
		    !add_ports(used.source_ports, base.source_ports) ||
		    !add_ports(used.destination_ports, base.destination_ports))
			return {};
		if (used.destinations.empty())
			return {base};
		Content content = content_of(used.destinations);
		std::ranges::copy(std::exchange(base.destinations, {}), std::back_inserter(content.networks));
		Matches parts;
		if (!content.hosts.empty() && base.hosts.empty())
			parts.emplace_back(base).hosts = std::move(content.hosts);
		if (!content.networks.empty())
			parts.emplace_back(base).destinations = std::move(content.networks);
		for (const std::string &name : content.feeds)
			add_feed(name, base, parts);
		if (base.is_internal) // Grants never open internal traffic.
			std::erase_if(parts, model::has_names);
		return parts;
	}

	// Neither the content of a feed nor the time may change which other names resolve.
	[[nodiscard]] bool has_written_names(const model::Match &match) const
	{
		return has_names(match) ||
		       (match.sets && !match.is_internal &&
			std::ranges::any_of(match.sets->destinations,
					    [&](const std::string &id) { return with_names_.contains(id); }));
	}

	static model::Rule part_of(const model::Rule &rule, model::Match match, std::uint32_t priority)
	{
		const bool is_strict =
			!match.hosts.empty() || (match.dns_hostname && rule.strict_dns_binding);
		return {rule.id, priority,       rule.action,  rule.mode, std::move(match), is_strict,
			{},      model::never_s, rule.rejects, false,     rule.allows};
	}

	void resolve_rules(model::SourceGroup &group)
	{
		std::vector<model::Rule> further;
		Matches threats;
		out_.denies_threats |= group.denies_threats;
		for (const auto &[name, feed] : bindings_.feeds)
			if (group.denies_threats && feed.is_threat && expanded_count_ <= expanded_limit_count)
				add_feed(name, {}, threats);
		for (model::Match &match : threats)
			further.push_back(part_of({model::threat_rule_id, 0, model::Action::deny, group.mode},
						  std::move(match), 0));
		for (std::uint32_t priority = 1; const std::size_t index : by_priority(group.rules)) {
			model::Rule &rule = group.rules[index];
			Matches parts = parts_of(rule);
			if (parts.empty())
				parts.push_back({.destinations = {no_destination}});
			for (model::Match &match : std::span(parts).subspan(1))
				further.push_back(part_of(rule, std::move(match), priority));
			const bool has_names = has_written_names(rule.match);
			rule = part_of(rule, std::move(parts.front()), priority++);
			rule.has_written_names = has_names;
		}
		std::ranges::move(further, std::back_inserter(group.rules));
		group.denies_threats = false;
	}

	const SetBindings &bindings_;
	Resolved &out_;
	std::map<std::string_view, const model::NamedSet *> sets_;
	std::set<std::string_view> with_names_; // ids of sets
	std::size_t expanded_count_ = 0;
};

} // namespace

bool uses_sets(const model::Rule &rule)
{
	return rule.match.sets || rule.expires_s != model::never_s;
}

bool uses_sets(const model::Policy &policy)
{
	const auto expires = [](const model::InboundRule &rule) { return rule.expires_s != model::never_s; };
	return !policy.sets.empty() || std::ranges::any_of(policy.inbound, expires) ||
	       std::ranges::any_of(policy.source_groups, [](const model::SourceGroup &group) {
		       return group.is_disabled || group.denies_threats ||
			      !group.sources.kubernetes.empty() ||
			      std::ranges::any_of(group.rules,
						  [](const model::Rule &rule) { return uses_sets(rule); });
	       });
}

bool may_have_hostnames(const model::Policy &policy)
{
	return std::ranges::any_of(policy.source_groups, &model::SourceGroup::denies_threats) ||
	       std::ranges::any_of(policy.sets, [](const model::NamedSet &set) {
		       return !set.feeds.empty() ||
			      std::ranges::any_of(set.entries, &model::SetEntry::is_hostname);
	       });
}

std::vector<model::KubernetesSource> selectors_of(const model::Policy &policy)
{
	std::set<model::KubernetesSource> all;
	for (const model::SourceGroup &group : policy.source_groups)
		all.insert(group.sources.kubernetes.begin(), group.sources.kubernetes.end());
	return {all.begin(), all.end()};
}

Result<Resolved> resolve(const model::Policy &written, const SetBindings &bindings,
			 std::vector<Address> &special_sources)
{
	Resolved out{written, written};
	out.bindings_version = bindings.version;
	out.policy.sets.clear();
	out.policy.asks_packet_order |= may_have_hostnames(written);
	for (const model::SourceGroup &group : written.source_groups) // The order outlasts an expired rule.
		for (const model::Rule &rule : group.rules)
			out.policy.asks_packet_order |= !rule.match.hosts.empty();
	Resolver resolver(bindings, out);
	for (model::SourceGroup &group : out.policy.source_groups)
		NW_TRY(resolver.resolve(group));
	for (model::InboundRule &rule : out.policy.inbound)
		NW_TRY(resolver.resolve(rule));
	return add_aliases(bindings.members, special_sources, out).transform([&] { return std::move(out); });
}

bool Resolved::is_dynamic() const
{
	return denies_threats || !destination_feeds.empty() || !source_feeds.empty() ||
	       !selectors_of(written).empty();
}

model::Policy Resolved::sample() const
{
	model::Policy sampled = policy;
	std::map<Address, std::optional<Address>> real;
	for (const model::SourceAlias &each : std::exchange(sampled.aliases, {}))
		real[each.alias] = alias_examples.contains(each.alias)
					   ? std::optional(alias_examples.at(each.alias))
					   : std::nullopt;
	for (model::SourceGroup &group : sampled.source_groups) {
		for (const Network &network : std::exchange(group.sources.prefixes, {}))
			if (const auto found = real.find(network.address); found == real.end())
				group.sources.prefixes.push_back(network);
			else if (found->second)
				group.sources.prefixes.push_back(host_network(*found->second));
		for (model::Rule &rule : group.rules)
			if (const sets::SetId set = std::exchange(rule.match.address_set, 0))
				(rule.match.destinations = set_examples.at(set)).push_back(no_destination);
	}
	return sampled;
}

} // namespace neuwerk::policy
