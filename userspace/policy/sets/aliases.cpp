// Takes the aliases from the multicast ranges, which no packet has as its source.
#include "policy/sets/aliases.h"

#include "abi/families.h"
#include "base/networks.h"
#include "base/text.h"
#include "path/address_set.h"
#include "policy/model/order.h"
#include "policy/model/rule_traits.h"

#include <algorithm>

namespace neuwerk::policy {

namespace {

constexpr std::size_t class_limit_count = 4095;
constexpr int class_bits = 12; // An alias ends with the id of its set, and then this many bits.
constexpr Network alias_blocks[] = {{ipv4(NW_IPV4_ALIAS_FIRST), 10}, {Address(Address::Bytes{0xff}), 106}};

struct SourceClass {
	const Members *members;
	Network clients;
	Address alias;
};

Address alias_address(bool is_ipv4, sets::SetId set, std::size_t number)
{
	const auto low = static_cast<std::uint32_t>(std::size_t{set} << class_bits | number);
	Address::Bytes bytes = alias_blocks[is_ipv4 ? 0 : 1].address.bytes();
	for (std::size_t i = 0; i < 3; i++)
		bytes.at(15 - i) |= static_cast<std::uint8_t>(low >> (8 * i));
	return Address(bytes);
}

bool is_stale(const model::KubernetesSource &selector)
{
	return selector.pod_namespace.starts_with(stale_prefix);
}

bool is_denial(const model::Rule &rule)
{
	return rule.mode == model::Mode::enforce &&
	       (rule.action == model::Action::deny ||
		(rule.match.tls && model::restricts_requests(*rule.match.tls, rule.action)));
}

bool denies_by_default(const model::SourceGroup &group)
{
	return group.mode == model::Mode::enforce && group.default_action == model::Action::deny;
}

bool denies_something(const model::SourceGroup &group)
{
	const auto denies = [](const model::Rule &rule) { return is_enabled(rule) && is_denial(rule); };
	return !group.is_disabled &&
	       (denies_by_default(group) || (group.denies_threats && group.mode == model::Mode::enforce) ||
		std::ranges::any_of(group.rules, denies));
}

// An allow of some requests denies the other requests to its hosts, so it becomes a deny of all of them. Any
// other rule that lets traffic pass matches nothing, like an expired one.
void keep_only_denial(model::Rule &rule)
{
	constexpr Network no_destination{ipv4(0), 32};
	if (!is_denial(rule)) {
		rule.has_written_names = rule.has_written_names.value_or(has_names(rule.match));
		rule.match = {.destinations = {no_destination}};
		rule.strict_dns_binding = false;
		rule.is_converted = {};
	} else if (std::exchange(rule.action, model::Action::deny) == model::Action::allow) {
		model::Tls tls = *rule.match.tls;
		const auto request = std::exchange(tls.http, std::nullopt).value_or(model::Http()).request;
		if (request && request->host)
			tls.http = model::Http{model::HttpRequest{.host = request->host}};
		rule.match.tls = Indirect(std::move(tls));
	}
}

// Each copy is evaluated right after its group. It comes last in the list, so that all groups keep their
// index.
void add_stale_groups(std::span<const Members> members, Resolved &out)
{
	std::set<model::KubernetesSource> bound;
	for (const Members &each : members)
		std::ranges::copy_if(each.selectors, std::inserter(bound, bound.end()), is_stale);
	if (bound.empty())
		return;
	std::vector<model::SourceGroup> &groups = out.policy.source_groups;
	for (std::uint32_t priority = 0; const std::size_t index : by_priority(groups)) {
		groups[index].priority = priority++;
		model::Sources sources;
		for (const model::KubernetesSource &selector : groups[index].sources.kubernetes)
			if (bound.contains(stale_form(selector)))
				sources.kubernetes.push_back(stale_form(selector));
		if (sources.kubernetes.empty() || !denies_something(out.written.source_groups[index]))
			continue;
		model::SourceGroup copy = groups[index];
		copy.id += stale_group_suffix;
		copy.priority = priority++;
		copy.sources = std::move(sources);
		if (!denies_by_default(copy))
			copy.default_action.reset();
		std::ranges::for_each(copy.rules, keep_only_denial);
		groups.push_back(std::move(copy));
	}
}

// The classes for the whole families exist without members, so that the first pod needs no compilation.
std::vector<SourceClass> classes_of(std::span<const Members> all, Resolved &out)
{
	std::vector<SourceClass> classes;
	for (const Members &members : all) {
		std::map<Network, std::optional<Address>, NetworkOrder> examples;
		for (const Address &address : members.addresses)
			examples.emplace(out.static_sources.innermost(address), address);
		for (const Network &block : alias_blocks)
			examples.emplace(Network::around(block.address, 0), std::nullopt);
		for (std::size_t number = 1; const auto &[clients, example] : examples) {
			const Address alias = alias_address(clients.address.is_ipv4(), members.set, number++);
			classes.push_back({&members, clients, alias});
			out.classes.emplace(members.selectors, clients.address, clients.length);
			if (example)
				out.alias_examples.emplace(alias, *example);
		}
	}
	// An address also fits the classes with fewer selectors or a wider network. A member that becomes
	// stale is in both sets for a moment.
	std::ranges::stable_sort(classes, std::greater(), [](const SourceClass &each) {
		return std::tuple(each.members->selectors.size(), each.clients.length,
				  std::ranges::count_if(each.members->selectors, is_stale));
	});
	return classes;
}

bool overlaps_aliases(const Network &network)
{
	return network.length != 0 && std::ranges::any_of(alias_blocks, [&](const Network &block) {
		       return networks_overlap(network, block);
	       });
}

void add_to_group(model::Sources &sources, std::span<const SourceClass> classes)
{
	std::vector<Network> prefixes;
	for (const Network &network : sources.prefixes)
		if (overlaps_aliases(network))
			std::ranges::copy(networks_without(network, alias_blocks),
					  std::back_inserter(prefixes));
		else
			prefixes.push_back(network);
	std::ranges::sort(sources.kubernetes);
	const NetworkIndex own(sources.prefixes);
	for (const auto &[members, clients, alias] : classes) {
		const auto selects = [&](const auto &selector) {
			return std::ranges::binary_search(sources.kubernetes, selector);
		};
		if (std::ranges::any_of(members->selectors, selects) || own.narrowest_around(clients))
			prefixes.push_back(host_network(alias));
	}
	sources = {std::move(prefixes), {}};
}

} // namespace

model::KubernetesSource stale_form(model::KubernetesSource selector)
{
	selector.pod_namespace.insert(0, stale_prefix);
	return selector;
}

std::vector<model::KubernetesSource> stale_selectors_of(const model::Policy &policy)
{
	std::set<model::KubernetesSource> all;
	for (const model::SourceGroup &group : policy.source_groups)
		if (!group.sources.kubernetes.empty() && denies_something(group))
			std::ranges::transform(group.sources.kubernetes, std::inserter(all, all.end()),
					       stale_form);
	return {all.begin(), all.end()};
}

NetworkIndex::NetworkIndex(std::vector<Network> networks) : networks_(std::move(networks))
{
	std::ranges::sort(networks_, NetworkOrder());
	for (const Network &network : networks_)
		lengths_.insert(network.length);
}

std::optional<Network> NetworkIndex::narrowest_around(const Network &inner) const
{
	for (auto length = lengths_.lower_bound(inner.length); length != lengths_.end(); ++length)
		if (const Network wider = Network::around(inner.address, *length);
		    std::ranges::binary_search(networks_, wider, NetworkOrder()))
			return wider;
	return std::nullopt;
}

Network NetworkIndex::innermost(const Address &address) const
{
	return narrowest_around(host_network(address)).value_or(Network::around(address, 0));
}

bool Resolved::has_alias(const std::vector<model::KubernetesSource> &selectors, const Address &address) const
{
	const Network clients = static_sources.innermost(address);
	return selectors.empty() || classes.contains({selectors, clients.address, clients.length});
}

Result<> add_aliases(std::span<const Members> members, std::vector<Address> &special_sources, Resolved &out)
{
	std::vector<Network> all;
	std::ranges::transform(special_sources, std::back_inserter(all), host_network);
	const NetworkIndex special(all);
	for (const model::SourceGroup &group : out.policy.source_groups)
		std::ranges::copy(group.sources.prefixes, std::back_inserter(all));
	out.static_sources = NetworkIndex(std::move(all));
	const std::vector<SourceClass> classes = classes_of(members, out);
	if (classes.size() > class_limit_count)
		return fail(ErrorKind::resource_exhausted,
			    text("the Kubernetes sources form ", classes.size(),
				 " combinations of selectors and source networks: the limit is ",
				 class_limit_count));
	add_stale_groups(members, out);
	for (model::SourceGroup &group : out.policy.source_groups)
		if (classes.empty())
			group.sources.kubernetes.clear();
		else
			add_to_group(group.sources, classes);
	for (const SourceClass &each : classes) {
		out.policy.aliases.push_back({each.members->set, each.clients, each.alias});
		if (special.narrowest_around(each.clients))
			special_sources.push_back(each.alias);
	}
	return {};
}

Address alias_of(std::span<const model::SourceAlias> aliases, sets::SetTables tables, const Address &client)
{
	if (aliases.empty())
		return client;
	const nw_set_membership membership = tables.sets_of(client);
	for (const model::SourceAlias &each : aliases)
		if (nw_is_member(&membership, each.set) && each.clients.contains(client))
			return each.alias;
	return client;
}

} // namespace neuwerk::policy
