// Derives a new member's settings from this node's. They name each secret, and contain none.
#include "features/status/member_config.h"

#include "base/printable.h"
#include "base/text.h"
#include "controller/config/common_settings.h"

#include <boost/json.hpp>

#include <sstream>

namespace neuwerk::daemon {

namespace {

constexpr std::size_t seed_limit_count = 5;
constexpr std::uint16_t bgp_port = 179, bfd_port = 3784;

std::string raft_member_lines(const ClusterConfig &own, const api::ClusterState &state,
			      const Address &address)
{
	// Without a seed, the new node would create its own cluster.
	std::vector seeds{
		text(own.advertise.substr(0, own.advertise.rfind(':')), ':', join_bind_of(own).port)};
	for (const api::ClusterNode &node : state.nodes)
		if (!node.is_self && !node.join_endpoint.empty() && seeds.size() < seed_limit_count)
			seeds.push_back(node.join_endpoint);
	return text("# Copy ", printable(own.token_path),
		    " from a member first, with mode 0600.\ncluster:\n  bind: ",
		    yaml_or_null(Endpoint{address, own.bind.port}), "\n  join_seed: ", yaml_scalars(seeds),
		    "\n  profile: ", profile_name(own.profile), '\n');
}

std::string fabric_member_lines(const Link &link, bool carries_records, const Address &address)
{
	const FabricConfig &own = link.config();
	const auto at = [&](const Endpoint &endpoint) {
		return yaml_scalar(
			format_fabric_address({format_address(endpoint.address), endpoint.port, !own.bind}));
	};
	const std::uint16_t port = own.bind ? own.bind->port : own.websocket.value_or(FabricAddress()).port;
	const std::string secret = secret_name_of(own.keys.front()).value_or(own.name);
	std::string lines = text("  - name: ", yaml_scalar(own.name),
				 "\n    addresses: {membership: ", at({address, port}),
				 own.data_bind ? ", data: " + at({address, own.data_bind->port}) : "",
				 "}\n    # Save the key of this fabric in ", GossipConfig().secrets_directory,
				 '/', secret, " first.\n    encryption: {psk: <secrets.", secret, ">}\n");
	for (const auto &[is_set, line] : {std::pair{carries_records, "records: true"},
					   {own.is_tcp_only, "tcp_only: true"},
					   {own.is_strict, "strict_transport: true"},
					   {!own.requires_same_release, "same_release: false"},
					   {own.is_required, "required: true"}})
		lines += is_set ? text("    ", line, '\n') : "";
	if (own.has_event_acl)
		lines += text("    event_acl: ",
			      own.accepts_all_signers ? "[members]"
						      : yaml_scalars(own.signers, crypto::to_base64),
			      '\n');
	lines += "    discovery:\n      method: static\n      static:\n        nodes:\n";
	std::size_t count = 0;
	for (const fabric::Member &member : link.members())
		if (is_up(member) && count++ < seed_limit_count)
			lines += text("          - endpoints: {membership: ", at(member.endpoint), "}\n");
	return lines;
}

std::string fabric_use_lines(const GossipConfig &own)
{
	const auto on = [](const std::string &fabric) {
		return text("type: cluster, cluster: {name: ", yaml_scalar(fabric), "}}\n");
	};
	std::string lines;
	for (const CacheConfig &cache : own.caches)
		if (!cache.fabric.empty())
			lines += text(lines.empty() ? "caches:\n" : "",
				      "  - {name: ", yaml_scalar(cache.name), ", ", on(cache.fabric));
	if (!own.session_fabric.empty())
		lines += "session:\n  store: {" + on(own.session_fabric);
	if (!own.routing_fabric.empty())
		lines += "api:\n  routing: {enabled: true, " + on(own.routing_fabric);
	return own.zone.empty() ? lines : text(lines, "server: {zone: ", yaml_scalar(own.zone), "}\n");
}

bool admits(const dataplane::HostService &service, const Address &address)
{
	return service.sources.empty() || std::ranges::any_of(service.sources, [&](const Network &each) {
		       return each.contains(address);
	       });
}

// A data port admits a listener only from the sources of its host service. Without `address`, the new member
// has an unknown one in the network of `own`.
std::string admission_advice(const Config &config, std::uint16_t port, bool is_of_pair, const Address &own,
			     const std::optional<Address> &address)
{
	bool is_restricted = false;
	for (const dataplane::HostService &service : config.dataplane.host_services) {
		if (service.port != port)
			continue;
		if (address ? admits(service, *address) : service.sources.empty())
			return {};
		is_restricted = true;
	}
	if (!is_restricted)
		return {};
	if (!address)
		return text("# On each member, the sources of port ", port,
			    " in dataplane.host_services must include the new address beside ",
			    format_address(own), ".\n");
	if (is_of_pair)
		return text("# First run this on both nodes of the pair, one after the other:\n"
			    "#   neuwerkctl pair setup --member ",
			    format_address(*address), " && systemctl restart neuwerkd\n");
	return text("# First add ", format_address(*address), " to the sources of port ", port,
		    " in dataplane.host_services on each member.\n");
}

// Collects the listeners that the members need of each other.
struct SharedPorts {
	const Config &config;
	const Address &new_address;
	std::optional<Address> first_own = {}; // The new address is in the network of this one.
	std::string advice = {};
	std::vector<dataplane::HostService> services = {}; // for the new member

	[[nodiscard]] std::optional<Address> new_address_beside(const Address &own) const
	{
		return own == first_own.value_or(own) ? std::optional(new_address) : std::nullopt;
	}
	// `own` is this node's address there, which its own entries need not list.
	void add(std::uint16_t port, const std::optional<Address> &own, bool is_of_pair = false)
	{
		first_own = first_own ? first_own : own;
		if (own)
			advice += admission_advice(config, port, is_of_pair, *own, new_address_beside(*own));
		for (dataplane::HostService service : config.dataplane.host_services) {
			if (service.port != port || service.is_remote)
				continue;
			if (own && !admits(service, *own))
				service.sources.push_back(Network::around(*own, own->bit_count()));
			services.push_back(std::move(service));
		}
	}
};

Result<std::string> member_config(const api::Services &services, const Config &config, const Links &links,
				  const Address &address)
{
	std::string lines;
	SharedPorts listeners{config, address};
	if (config.cluster && services.cluster) {
		const auto state = NW_TRY(services.cluster->state());
		lines = raft_member_lines(*config.cluster, state, address);
		const Endpoint own = parse_endpoint(config.cluster->advertise).value_or(config.cluster->bind);
		for (const std::uint16_t port :
		     {config.cluster->bind.port, join_bind_of(*config.cluster).port})
			listeners.add(port, own.address);
	} else if (links.all().empty()) {
		return fail(ErrorKind::conflict, "this node is in no Raft cluster and in no fabric");
	}
	lines += links.all().empty() ? "" : "fabrics:\n";
	for (const auto &link : links.all()) {
		NW_TRY(link->service());
		const FabricConfig &fabric = link->config();
		const std::vector<fabric::Member> members = link->members();
		const Address own = members.empty() ? address : members.front().endpoint.address;
		for (const auto &bind : {fabric.bind, fabric.data_bind})
			if (bind)
				listeners.add(bind->port, own,
					      config.gossip.merges_records && fabric.name == "pair");
		// In another network, the member advertises the address that faces its peers.
		const Address any = parse_address(own.is_ipv4() ? "0.0.0.0" : "::").value_or(address);
		lines += fabric_member_lines(*link, fabric.name == config.gossip.records_fabric,
					     fabric.bind ? listeners.new_address_beside(own).value_or(any)
							 : address);
	}
	for (const std::uint16_t port : {bgp_port, bfd_port})
		listeners.add(port, std::nullopt);
	return text(listeners.advice, "# Add these lines to config.yaml on ", format_address(address), ".\n",
		    lines, fabric_use_lines(config.gossip),
		    config.dataplane.ports.empty() ? "" : gateway_defaults_lines(config, listeners.services));
}

bool is_member_address(const api::Services &services, const Links &links, const Address &address)
{
	if (services.cluster)
		for (const api::ClusterNode &node :
		     services.cluster->state().value_or(api::ClusterState()).nodes)
			if (const auto endpoint = parse_endpoint(node.endpoint);
			    endpoint && endpoint->address == address)
				return true;
	return std::ranges::any_of(links.all(), [&](const auto &link) {
		return std::ranges::any_of(link->members(), [&](const fabric::Member &member) {
			return member.state == fabric::MemberState::alive &&
			       member.endpoint.address == address;
		});
	});
}

} // namespace

void add_member_config_route(api::Routes &routes, const api::Services &services, const Config &config,
			     const Links &links)
{
	const auto handle = [&services, &config, &links](const api::Call &call) {
		const auto address = parse_address(call.query_value("address").value_or(""));
		const auto lines = address.and_then(
			[&](const Address &given) { return member_config(services, config, links, given); });
		if (!lines)
			return api::error_response(lines.error());
		boost::json::array list;
		std::istringstream rest(*lines);
		for (std::string line; std::getline(rest, line);)
			list.emplace_back(line);
		return api::Response{.body = boost::json::serialize(boost::json::object{
					     {"lines", list},
					     {"is_member", is_member_address(services, links, *address)}})};
	};
	routes.push_back(
		{.method = api::Method::get,
		 .path = "/api/v1/cluster/member-config",
		 .access = api::Access::view,
		 .reads = api::Reads::no_body,
		 .documentation =
			 {.tag = "Diagnostics",
			  .summary = "Generate the settings for a new member with this address",
			  .response =
				  R"({"title": "MemberConfig", "type": "object", "properties": {"lines": {"type": "array", "items": {"type": "string"}},
"is_member": {"type": "boolean", "description": "a member has this address already"}}})",
			  .query = {"address"}},
		 .handle = handle});
}

} // namespace neuwerk::daemon
