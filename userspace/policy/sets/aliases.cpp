// Takes the aliases from the multicast ranges, which no packet has as its source.
#include "policy/sets/aliases.h"

#include "abi/families.h"
#include "base/networks.h"
#include "base/text.h"
#include "path/address_set.h"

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
	// An address also fits the classes with fewer selectors or a wider network.
	std::ranges::stable_sort(classes, std::greater(), [](const SourceClass &each) {
		return std::pair(each.members->selectors.size(), each.clients.length);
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
