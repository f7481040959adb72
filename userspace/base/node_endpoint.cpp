// Reading an advertised endpoint.
#include "base/node_endpoint.h"

#include "base/address.h"
#include "base/text.h"

#include <arpa/inet.h>

#include <algorithm>

namespace neuwerk {

namespace {

constexpr std::size_t host_limit_bytes = 253; // RFC 1035 §2.3.4, as text

bool is_host_name(std::string_view host)
{
	const auto is_letter = [](char c) {
		return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
		       c == '-' || c == '.' || c == '_';
	};
	// Only digits and points, and yet no address: a mistyped one.
	const bool is_numeric = host.find_first_not_of("0123456789.") == std::string_view::npos;
	return !host.empty() && host.size() <= host_limit_bytes && !is_numeric &&
	       host.find("..") == std::string_view::npos && std::ranges::all_of(host, is_letter) &&
	       host.front() != '.' && host.front() != '-';
}

std::string canonical_address(int family, const std::string &host)
{
	unsigned char octets[sizeof(in6_addr)];
	char written[INET6_ADDRSTRLEN] = {};
	if (inet_pton(family, host.c_str(), octets) == 1)
		inet_ntop(family, octets, written, sizeof written);
	return written;
}

char ascii_lower(char c)
{
	return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
}

} // namespace

Result<NodeEndpoint> parse_node_endpoint(std::string_view endpoint)
{
	const auto refuse = [endpoint](std::string_view why) {
		return fail(ErrorKind::invalid_argument, text("endpoint '", endpoint, "': ", why));
	};
	// A zero byte, for one, would end the text that inet_pton(3) sees.
	if (!std::ranges::all_of(endpoint, [](char c) { return c > ' ' && c <= '~'; }))
		return fail(ErrorKind::invalid_argument, "endpoint: it has blanks or control characters");
	const std::size_t colon = endpoint.rfind(':');
	if (colon == std::string_view::npos)
		return refuse("not an address and a port, as in 192.0.2.7:9600");
	const auto port = parse_number(endpoint.substr(colon + 1), UINT16_MAX);
	if (!port || *port == 0)
		return refuse("its port is not a number from 1 to 65535");
	std::string host(endpoint.substr(0, colon));
	std::string canonical;
	if (host.starts_with('[') && host.ends_with(']')) {
		canonical = canonical_address(AF_INET6, host.substr(1, host.size() - 2));
	} else {
		canonical = canonical_address(AF_INET, host);
		if (canonical.empty() && is_host_name(host)) {
			canonical = host;
			std::ranges::transform(canonical, canonical.begin(), ascii_lower);
		}
	}
	if (canonical.empty())
		return refuse("its host is neither an IPv4 address, an IPv6 address in brackets nor a host "
			      "name");
	if (canonical == "0.0.0.0" || canonical == "::")
		return refuse("other nodes cannot connect to the unspecified address: advertise an address "
			      "of this host");
	return NodeEndpoint{std::move(canonical), static_cast<std::uint16_t>(*port)};
}

std::string format_node_endpoint(const NodeEndpoint &endpoint)
{
	const bool is_ipv6 = endpoint.host.find(':') != std::string::npos;
	return is_ipv6 ? text('[', endpoint.host, "]:", endpoint.port)
		       : text(endpoint.host, ':', endpoint.port);
}

} // namespace neuwerk
