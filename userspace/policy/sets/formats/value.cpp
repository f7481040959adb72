// Accepts only what has one meaning. A network with host bits, for example, is an error.
#include "policy/sets/formats/value.h"

#include "base/address.h"
#include "base/spelling.h"
#include "base/syntax_fault.h"
#include "base/text.h"
#include "base/networks.h"
#include "policy/hosts/syntax/entry.h"

#include <algorithm>
#include <bit>

namespace neuwerk::feeds {

namespace {

constexpr std::size_t value_limit_bytes = 8192;
constexpr auto nowhere = std::string_view::npos;

std::unexpected<Error> invalid_value(std::string_view written, std::string_view why)
{
	return fail(ErrorKind::invalid_argument, text(quoted(written), ' ', why));
}

// Threat reports write example[.]com, so that the name does not become a link.
std::string with_plain_dots(std::string_view written)
{
	constexpr std::string_view bracketed = "[.]";
	std::string plain(written);
	for (std::size_t at = plain.find(bracketed); at != nowhere; at = plain.find(bracketed, at))
		plain.replace(at, bracketed.size(), ".");
	return plain;
}

// Squid writes 192.0.2.0/255.255.255.0.
Result<Network> parse_network_with_mask(std::string_view written)
{
	const std::size_t slash = written.find('/');
	if (slash == nowhere || written.find('.', slash) == nowhere)
		return parse_network(written);
	const auto mask = parse_ipv4(written.substr(slash + 1));
	if (!mask || std::countl_one(mask->to_ipv4()) != std::popcount(mask->to_ipv4()))
		return invalid_value(written, "has an invalid netmask");
	return parse_network(text(written.substr(0, slash + 1), std::popcount(mask->to_ipv4())));
}

Result<Value> parse_range(std::string_view written, std::size_t dash)
{
	const auto first = parse_address(trimmed(written.substr(0, dash)));
	const auto last = parse_address(trimmed(written.substr(dash + 1)));
	// An IPv6 range that begins in ::/8 could include the IPv4-mapped addresses.
	if (!first || !last || first->is_ipv4() != last->is_ipv4() || *last < *first ||
	    (!first->is_ipv4() && first->bytes()[0] == 0))
		return invalid_value(written, "is not a range from one address up to another");
	return Value{networks_between(*first, *last)};
}

Result<Value> parse_host(std::string_view written)
{
	const std::size_t dash = written.find('-');
	if (dash != nowhere && !hosts::looks_like_name(written.substr(0, dash)) &&
	    !hosts::looks_like_name(written.substr(dash + 1)))
		return parse_range(written, dash);
	if (!hosts::looks_like_name(written))
		return parse_network_with_mask(written).transform(
			[](const Network &network) { return Value{{network}}; });
	auto name = hosts::parse_entry(written);
	if (name && *name != written) // IDNA can turn other characters into the digits of an address.
		name = hosts::parse_entry(*name);
	if (!name || name->find('.') == nowhere)
		return invalid_value(written, "is neither an address nor a hostname with a dot");
	if (name->find('*') != nowhere)
		NW_TRY(hosts::check_scope(*name));
	return Value{.name = std::move(*name)};
}

Result<Value> parse_host_and_port(std::string_view written)
{
	std::string_view host = written;
	std::uint16_t port = 0;
	if (std::ranges::count(written, ':') == 1 || (written.starts_with('[') && !written.ends_with(']'))) {
		host = written.substr(0, written.rfind(':'));
		port = port_of(written.substr(std::min(host.size() + 1, written.size())));
		if (port == 0)
			return invalid_value(written, "is not a host with a port from 1 to 65535");
	}
	if (host.starts_with('[') && host.ends_with(']'))
		host = host.substr(1, host.size() - 2);
	auto value = parse_host(host);
	if (value)
		value->port = port;
	return value;
}

} // namespace

std::uint16_t port_of(std::string_view written)
{
	return static_cast<std::uint16_t>(parse_number(trimmed(written), UINT16_MAX).value_or(0));
}

Result<Value> parse_value(std::string_view written)
{
	if (written.size() > value_limit_bytes)
		return invalid_value(written, "is too long for an entry");
	const std::string plain = with_plain_dots(trimmed(written));
	const std::size_t scheme_end = plain.find("://");
	if (scheme_end == nowhere)
		return parse_host_and_port(plain);
	std::string_view authority = std::string_view(plain).substr(scheme_end + 3);
	authority = authority.substr(0, authority.find_first_of("/?#\\"));
	auto value = NW_TRY(parse_host_and_port(authority.substr(authority.rfind('@') + 1)));
	if (value.name.starts_with('.') || value.name.find('*') != nowhere || value.networks.size() > 1 ||
	    plain.find_first_of(" \t,;/") < scheme_end)
		return invalid_value(written, "is not the URL of one host");
	value.port = 0;
	value.is_from_url = true;
	return value;
}

} // namespace neuwerk::feeds
