// Accepts only the spellings of a host that all servers read alike.
#include "dataplane/requests/requested_host.h"

#include "base/spelling.h"

#include <algorithm>

namespace neuwerk::dataplane {

namespace {

constexpr std::size_t name_limit_bytes = 253, authority_limit_bytes = name_limit_bytes + sizeof ".:65535";

bool consists_of(std::string_view text, std::string_view letters)
{
	return text.find_first_not_of(letters) == std::string_view::npos;
}

} // namespace

RequestedHost RequestedHost::of(std::string_view authority)
{
	if (authority.size() > authority_limit_bytes)
		return unreadable();
	const std::size_t colon = authority.rfind(':');
	if (colon != std::string_view::npos && consists_of(authority.substr(colon + 1), "0123456789"))
		authority = authority.substr(0, colon);
	const bool is_ipv6 = authority.starts_with('[') && authority.ends_with(']');
	if (is_ipv6)
		authority = authority.substr(1, authority.size() - 2);
	const RequestedHost host{lower(authority.substr(0, authority.find_last_not_of('.') + 1))};
	const bool is_valid = is_ipv6 ? consists_of(host.name, "0123456789abcdef:.")
				      : consists_of(host.name, "abcdefghijklmnopqrstuvwxyz.0123456789-_");
	const bool has_empty_label = host.name.starts_with('.') || host.name.contains("..");
	return is_valid && !has_empty_label && host.name.size() <= name_limit_bytes ? host : unreadable();
}

void add_host(RequestedHosts &hosts, RequestedHost host)
{
	if (hosts.size() >= host_limit_count)
		hosts.back() = RequestedHost::unreadable();
	else if (std::ranges::find(hosts, host) == hosts.end())
		hosts.push_back(std::move(host));
}

} // namespace neuwerk::dataplane
