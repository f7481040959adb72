// Parses the addresses of fabric members in the Maverics and knot dialects.
#include "controller/config/config_gossip.h"

#include "base/node_endpoint.h"
#include "base/text.h"

#include <sstream>

namespace neuwerk::daemon {

namespace {

constexpr std::uint16_t knot_port = 3100, https_port = 443;

Result<FabricAddress> parse_host(const std::string &written, std::uint16_t port, bool is_websocket)
{
	const bool has_port = written.contains(':') && !written.ends_with(']');
	const std::string whole =
		text(written.starts_with(':') ? "0.0.0.0" : "", written, has_port ? "" : text(':', port));
	if (const auto endpoint = parse_endpoint(whole); endpoint && endpoint->port != 0)
		return FabricAddress{format_address(endpoint->address), endpoint->port, is_websocket};
	return parse_node_endpoint(whole).transform([&](const NodeEndpoint &endpoint) {
		return FabricAddress{endpoint.host, endpoint.port, is_websocket};
	});
}

Result<FabricAddress> parse_multiaddress(const std::string &written)
{
	std::vector<std::string> parts;
	std::istringstream stream(written.substr(1));
	for (std::string part; std::getline(stream, part, '/');)
		parts.push_back(part);
	const bool is_websocket = parts.size() == 5 && parts[4] == "wss";
	if ((parts.size() == 4 || is_websocket) && (parts[2] == "tcp" || parts[2] == "udp")) {
		const auto address = parse_address(parts[1]);
		const bool is_named = parts[0] == "dns" || parts[0] == "dns4" || parts[0] == "dns6";
		if (address ? parts[0] == (address->is_ipv4() ? "ip4" : "ip6") : is_named)
			return parse_host(parts[0] == "ip6" ? text('[', parts[1], "]:", parts[3])
							    : text(parts[1], ':', parts[3]),
					  0, is_websocket);
	}
	return refuse(text('\'', written,
			   "' is not a multiaddress such as /ip4/10.0.0.1/tcp/9450, /ip6/::1/tcp/9450 or "
			   "/dns4/fw1.example.net/tcp/443/wss"));
}

} // namespace

Result<FabricAddress> parse_fabric_address(const std::string &written)
{
	if (written.starts_with('/'))
		return parse_multiaddress(written);
	const std::size_t scheme_end = written.find("://");
	if (scheme_end == std::string::npos)
		return parse_host(written, knot_port, false);
	const std::string rest = written.substr(scheme_end + 3);
	const std::string path = rest.substr(std::min(rest.find('/'), rest.size()));
	if ((!written.starts_with("wss://") && !written.starts_with("https://")) ||
	    (path.size() > 1 && path != "/cluster"))
		return refuse(text('\'', written, "' is not a URL such as wss://fw1.example.net:8443"));
	return parse_host(rest.substr(0, rest.size() - path.size()), https_port, true);
}

std::string format_fabric_address(const FabricAddress &address)
{
	return text(address.is_websocket ? "wss://" : "", format_node_endpoint({address.host, address.port}));
}

} // namespace neuwerk::daemon
