// Two prefixes are nested or disjoint, so a binary search and a walk to the root find all that match.
#include "policy/dns/source_index.h"

#include "base/networks.h"

#include <algorithm>
#include <tuple>

namespace neuwerk::names {

namespace {

auto sort_key(const Network &network)
{
	return std::tuple(!network.address.is_ipv4(), network.address, network.length);
}

} // namespace

NetworkSet::NetworkSet(std::vector<Network> networks)
{
	std::ranges::sort(networks, {}, sort_key);
	for (const Network &network : networks)
		if (networks_.empty() || !encloses(networks_.back(), network))
			networks_.push_back(network);
}

bool NetworkSet::contains(const Address &address) const
{
	const auto next =
		std::ranges::upper_bound(networks_, sort_key({address, address.bit_count()}), {}, sort_key);
	return next != networks_.begin() && std::prev(next)->contains(address);
}

bool NetworkSet::overlaps(const NetworkSet &other) const
{
	return std::ranges::any_of(networks_,
				   [&](const Network &each) { return other.contains(each.address); }) ||
	       std::ranges::any_of(other.networks_,
				   [&](const Network &each) { return contains(each.address); });
}

bool NetworkSet::has_family(bool is_ipv4) const
{
	return !networks_.empty() &&
	       (is_ipv4 ? networks_.front() : networks_.back()).address.is_ipv4() == is_ipv4;
}

SourceIndex::SourceIndex(std::vector<Source> sources)
{
	std::ranges::sort(sources, {}, [](const Source &source) { return sort_key(source.network); });
	nodes_.reserve(sources.size());
	for (const Source &source : sources) {
		const std::uint32_t parent =
			enclosing(static_cast<std::uint32_t>(nodes_.size()) - 1, source.network);
		nodes_.push_back({source, parent,
				  std::min(source.rank, parent == none ? none : nodes_[parent].first_rank)});
	}
}

std::uint32_t SourceIndex::enclosing(std::uint32_t node, const Network &clients) const
{
	while (node != none && !encloses(nodes_[node].network, clients))
		node = nodes_[node].parent;
	return node;
}

std::uint32_t SourceIndex::innermost(const Network &clients) const
{
	const auto next = std::ranges::upper_bound(nodes_, sort_key(clients), {},
						   [](const Node &node) { return sort_key(node.network); });
	return enclosing(static_cast<std::uint32_t>(next - nodes_.begin()) - 1, clients);
}

std::uint32_t SourceIndex::first_rank(const Network &clients) const
{
	const std::uint32_t node = innermost(clients);
	return node == none ? none : nodes_[node].first_rank;
}

std::vector<std::uint32_t> SourceIndex::ranks(const Network &clients) const
{
	std::vector<std::uint32_t> found;
	for (std::uint32_t node = innermost(clients); node != none; node = nodes_[node].parent)
		found.push_back(nodes_[node].rank);
	std::ranges::sort(found);
	return found;
}

} // namespace neuwerk::names
