// Reads the data ports from the kernel for each request.
#include "features/status/node_route.h"

#include "base/address.h"
#include "base/text.h"
#include "controller/config/node_name.h"
#include "controller/host/host.h"
#include "controller/host/netlink.h"

#include <boost/json.hpp>

namespace neuwerk::daemon {

namespace {

// clang-format off
constexpr std::string_view own_node_schema = R"({"title": "OwnNode", "type": "object", "properties": {"name": {"type": "string"},
"interfaces": {"type": "array", "items": {"type": "object", "properties": {"name": {"type": "string"}, "side": {"type": "string"},
"fault": {"type": "string"}, "mtu": {"type": "integer"}, "addresses": {"type": "array", "items": {"type": "string"}},
"networks": {"type": "array", "items": {"type": "string"}}, "gateways": {"type": "array", "items": {"type": "string"}}}}}}})";
// clang-format on

api::Response describe_own_node(const Config &config)
{
	const auto ports = facts_of(config.dataplane);
	if (!ports)
		return api::error_response(ports.error());
	boost::json::array interfaces;
	for (const DataPortState &port : *ports) {
		boost::json::array addresses, networks, gateways;
		for (const auto *family : {&port.addresses, &port.ipv6_addresses})
			for (const PortAddress &own : *family) {
				addresses.emplace_back(
					text(format_address(own.address), '/', int{own.length}));
				if (own.global)
					networks.emplace_back(format_network(own.network()));
			}
		for (const Address &gateway : {port.gateway, port.ipv6_gateway})
			if (!gateway.is_unspecified())
				gateways.emplace_back(format_address(gateway));
		interfaces.push_back({{"name", port.interface},
				      {"side", side_name(config.dataplane.ports.at(interfaces.size()).side)},
				      {"fault", link_fault(port)},
				      {"mtu", port.mtu},
				      {"addresses", addresses},
				      {"networks", networks},
				      {"gateways", gateways}});
	}
	return {.body = boost::json::serialize(
			boost::json::object{{"name", own_node_name(config)}, {"interfaces", interfaces}})};
}

} // namespace

void add_node_route(api::Routes &routes, const Config &config)
{
	routes.push_back({.method = api::Method::get,
			  .path = "/api/v1/node",
			  .access = api::Access::user,
			  .reads = api::Reads::no_body,
			  .documentation = {.tag = "Diagnostics",
					    .summary = "Get the name and the data ports of this node",
					    .response = own_node_schema},
			  .handle = [&config](const api::Call &) { return describe_own_node(config); }});
}

} // namespace neuwerk::daemon
