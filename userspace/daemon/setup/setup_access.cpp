// Builds the host_services list of a new configuration:
//  1. SSH opens on the inside port. It opens on all ports if a session arrives on the outside port.
//  2. With --api, the API opens on the same ports as SSH.
//  3. A DHCP server opens on the inside port.
//  4. Every other service that would be cut off, and ping, open on all ports.
#include "daemon/setup/setup_access.h"

#include "base/printable.h"
#include "base/text.h"
#include "daemon/setup/setup_plan.h"

#include <netinet/in.h>

#include <algorithm>
#include <map>
#include <set>

namespace neuwerk::daemon {

namespace {

using dataplane::HostService;

constexpr std::uint16_t ssh_port = 22;

struct Entry {
	HostService service;
	std::string comment;
};
using Entries = std::map<std::pair<std::uint8_t, std::uint16_t>, Entry>; // by protocol and port

// An entry that exists takes precedence.
void add_entry(Entries &entries, const HostService &service, const std::string &comment)
{
	entries.try_emplace({service.protocol, service.port}, Entry{service, comment});
}

// With a management interface, only the ports that would be cut off count.
std::set<std::uint16_t> ssh_ports(const SetupWish &request, const SetupHost &host,
				  const std::vector<Loss> &losses)
{
	const auto is_lost = [&](std::uint16_t port) {
		return std::ranges::any_of(losses, [&](const Loss &loss) {
			return loss.protocol == IPPROTO_TCP && loss.port == port && !loss.is_ipv6;
		});
	};
	std::set<std::uint16_t> ports{ssh_port};
	for (const HostSocket &socket : host.view.sockets)
		if (socket.protocol == IPPROTO_TCP && socket.peer.empty() &&
		    (socket.address == "0.0.0.0" || socket.address == "::" || is_lost(socket.port)) &&
		    host.program_of(socket.inode) == "sshd")
			ports.insert(socket.port);
	if (!request.management.empty())
		std::erase_if(ports, [&](std::uint16_t port) { return !is_lost(port); });
	return ports;
}

bool has_session_on(const std::string &interface, std::uint16_t port, const std::vector<Loss> &losses)
{
	return std::ranges::any_of(losses, [&](const Loss &loss) {
		return loss.protocol == IPPROTO_TCP && loss.port == port &&
		       std::ranges::count(loss.interfaces, interface) != 0;
	});
}

// Empty: the interface has no address.
std::string first_address(const SetupHost &host, const std::string &interface)
{
	const auto found = std::ranges::find(host.interfaces, interface, &SetupInterface::name);
	return found->addresses.empty() ? "" : found->addresses[0].substr(0, found->addresses[0].find('/'));
}

// YAML needs quotes around an IPv6 address.
std::string yaml_address(const std::string &written)
{
	return std::ranges::count(written, ':') > 1 ? text('"', written, '"') : written;
}

// The certificate must name each address that an administrator uses.
Result<std::string> http_section_for(const SetupWish &request, const SetupHost &host, nw_side side)
{
	if (!request.management.empty())
		return fail(ErrorKind::invalid_argument,
			    text("the API listens on the management interface ", request.management,
				 ": omit --api or --management"));
	const std::string inside = first_address(host, request.inside),
			  outside = first_address(host, request.outside);
	const std::string &address = side == NW_SIDE_INSIDE ? inside : outside;
	if (address.empty())
		return fail(ErrorKind::invalid_argument,
			    text("--api needs an address on ",
				 side == NW_SIDE_INSIDE ? request.inside : request.outside));
	const std::string endpoint = yaml_address(with_port(address, HttpConfig::default_port));
	if (side == NW_SIDE_INSIDE)
		return text("http:\n  bind: ", endpoint, '\n');
	const char *any = !(inside + outside).contains(':') ? "0.0.0.0" : "::";
	return text("http:\n  bind: ", yaml_address(with_port(any, HttpConfig::default_port)),
		    "\n  advertise: ", endpoint, '\n',
		    inside.empty() ? "" : text("  tls_san: [", yaml_address(inside), "]\n"));
}

// neuwerkd opens neither the metrics nor the API while the metrics would listen on a public address.
void keep_metrics_private(const std::string &management, const SetupHost &host, HostAccess &access)
{
	const auto address = parse_ipv4(first_address(host, management));
	if (!address || listeners_of(Config(), *address))
		return;
	const std::string bind = format_endpoint({ipv4_loopback, MetricsConfig::default_port});
	access.metrics_section = text("metrics:\n  bind: ", bind, '\n');
	access.warnings.push_back(text(
		management, " has the public address ", format_address(*address),
		". The API listens there and requires a login. /metrics and /ready have no login, so they "
		"listen on ",
		bind, ": to reach them from other hosts, set metrics.bind and metrics.allow_public_bind"));
}

std::string format_entries(const Entries &entries)
{
	std::string list =
		"  # Services of this host that stay reachable on the data ports.\n  host_services:\n";
	for (const auto &[key, entry] : entries)
		list += text("    - ", format_host_service(entry.service),
			     entry.comment.empty() ? "" : "  # ", entry.comment, '\n');
	return list + "    - {proto: icmp}\n";
}

} // namespace

Result<HostAccess> plan_access(const SetupWish &request, const SetupHost &host,
			       const std::vector<Loss> &losses)
{
	HostAccess access;
	Entries entries;
	bool is_admin_outside = false;
	for (const std::uint16_t port : ssh_ports(request, host, losses)) {
		const bool is_outside = has_session_on(request.outside, port, losses);
		is_admin_outside |= is_outside;
		add_entry(entries,
			  {.protocol = IPPROTO_TCP,
			   .port = port,
			   .side = is_outside ? NW_SIDE_BOTH : NW_SIDE_INSIDE},
			  "SSH");
	}
	if (request.opens_api) {
		const bool is_outside =
			is_admin_outside || has_session_on(request.outside, HttpConfig::default_port, losses);
		const nw_side side = is_outside ? NW_SIDE_BOTH : NW_SIDE_INSIDE;
		access.http_section = NW_TRY(http_section_for(request, host, side));
		add_entry(entries, {.protocol = IPPROTO_TCP, .port = HttpConfig::default_port, .side = side},
			  "API");
	}
	for (const Loss &loss : losses) {
		const bool is_dhcp = loss.protocol == IPPROTO_UDP && loss.port == HostService::dhcp_port;
		if (!loss.is_ipv6)
			add_entry(entries,
				  {.protocol = loss.protocol,
				   .port = loss.port,
				   .is_dhcp = is_dhcp,
				   .side = is_dhcp ? NW_SIDE_INSIDE : NW_SIDE_BOTH},
				  printable(host.program_of(loss.inode)));
	}
	if (is_admin_outside)
		access.warnings.push_back(
			text(request.opens_api ? "SSH and the API are" : "SSH is",
			     " open to every address on ", request.outside,
			     ", because an SSH session arrives there: add `sources` to restrict access"));
	if (!request.management.empty())
		keep_metrics_private(request.management, host, access);
	access.host_services = format_entries(entries);
	return access;
}

} // namespace neuwerk::daemon
