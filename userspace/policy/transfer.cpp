// Serialises compiled tables as a header, the nodes and the decisions. Names come from the document.
#include "policy/transfer.h"

#include "base/address.h"
#include "base/text.h"
#include "policy/compile.h"
#include "policy/grant_sets.h"

#include <algorithm>
#include <bit>
#include <cstring>
#include <set>

namespace neuwerk::policy {

namespace {

struct TablesHead {
	std::uint32_t root, node_count, decision_count;
};

template <typename Item>
std::string_view bytes_of(std::span<const Item> items)
{
	return {reinterpret_cast<const char *>(items.data()), items.size_bytes()};
}

template <typename Item>
std::vector<Item> take_items(std::string_view &bytes, std::size_t count)
{
	std::vector<Item> items(count);
	bytes.remove_prefix(bytes.copy(reinterpret_cast<char *>(items.data()), count * sizeof(Item)));
	return items;
}

// Releases that know one page of groups must not take the tables: they would evaluate names with the wrong
// group. In the tables of a release without tunnels, `any` allows ESP and GRE, so these have a mark too.
std::string tail_for(std::size_t group_count, bool has_tunnels)
{
	return text(group_count > model::groups_per_page ? "pages" : "", has_tunnels ? "tunnels" : "");
}

} // namespace

std::string tables_format(const Surroundings &surroundings)
{
	constexpr int tables_version = 1; // the NW_ABI_VERSION that last changed nodes or decisions
	std::set<std::string> networks;
	for (const Network &network : surroundings.internal)
		networks.insert(format_network(network));
	std::string format = text(tables_version, std::endian::native == std::endian::little ? "le" : "be",
				  " families hosts tls guards reports");
	for (const std::string &network : networks)
		format += ' ' + network;
	Resolvers resolvers = surroundings.resolvers;
	resolvers.private_domains.clear(); // Each node builds the index of hosts itself.
	if (resolvers == Resolvers())
		return format;
	format += text(" dns ", int{resolvers.closes_dns}, int{resolvers.closes_dot},
		       int{resolvers.checks_server_names}, int{resolvers.redirects_dns});
	for (const Address &address : resolvers.not_redirected)
		format += " exempt " + format_address(address);
	for (const Address &address : resolvers.own)
		format += " own " + format_address(address);
	for (const Address &address : resolvers.forwarded)
		format += " forwarded " + format_address(address);
	for (const Network &network : resolvers.closed_doh)
		format += " closed " + format_network(network);
	return format;
}

std::string export_tables(const CompiledPolicy &compiled)
{
	const TablesHead head{compiled.root(), static_cast<std::uint32_t>(compiled.nodes().size()),
			      static_cast<std::uint32_t>(compiled.decisions().size())};
	return text(bytes_of(std::span(&head, 1)), bytes_of(compiled.nodes()), bytes_of(compiled.decisions()),
		    tail_for(compiled.group_count(), compiled.tables().gateway->has_tunnels));
}

Result<CompiledPolicy> import_tables(const model::Policy &policy, std::string_view tables, Budget budget,
				     const Resolvers &resolvers)
{
	if (!policy.inbound.empty() || has_rule(policy, model::is_internal))
		return fail(ErrorKind::invalid_argument,
			    "compiled policy: each node compiles inbound and internal rules itself");
	const std::size_t bytes = tables.size();
	const TablesHead head = take_items<TablesHead>(tables, 1).front();
	if (bytes !=
	    sizeof head + head.node_count * sizeof(nw_policy_node) +
		    head.decision_count * sizeof(nw_decision) +
		    tail_for(policy.source_groups.size(), has_rule(policy, model::names_tunnel)).size())
		return fail(ErrorKind::corrupt, "compiled policy: its size is not what its head says");
	if (head.node_count > budget.nodes || head.decision_count > budget.decisions)
		return fail(ErrorKind::resource_exhausted, "compiled policy: larger than the maps");
	Classifier imported;
	imported.root = head.root;
	imported.nodes = take_items<nw_policy_node>(tables, head.node_count);
	imported.decisions = take_items<nw_decision>(tables, head.decision_count);
	if (NW_REF_FIELD(head.root) == NW_FIELD_FAMILIES) {
		if (NW_REF_INDEX(head.root) >= head.node_count)
			return fail(ErrorKind::corrupt, "compiled policy: its root is no node");
		imported.families = head.root;
		imported.root = std::bit_cast<nw_families>(imported.nodes[NW_REF_INDEX(head.root)]).root;
	}
	const auto all = std::make_shared<CompiledPolicy::Tables>(
		named(std::move(imported), policy, hosts_image_of(policy, resolvers)));
	all->gateway =
		std::make_shared<const Gateway>(Gateway{.has_tunnels = has_rule(policy, model::names_tunnel),
							.private_domains = resolvers.private_domains});
	if (CompiledPolicy(all).node_count() > budget.nodes) // It may still fit without its range index.
		return fail(ErrorKind::resource_exhausted, "compiled policy: larger than the maps");
	return CompiledPolicy(all);
}

} // namespace neuwerk::policy
