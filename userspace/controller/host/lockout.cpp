// Finds the services and sessions that attaching XDP would cut off.
#include "controller/host/lockout.h"

#include "base/address.h"
#include "base/log.h"
#include "base/text.h"
#include "controller/host/host_before.h"

#include <netinet/in.h>

#include <algorithm>
#include <array>
#include <optional>
#include <sstream>

namespace neuwerk::daemon {

namespace {

bool has(const std::vector<std::string> &list, const std::string &item)
{
	return std::ranges::find(list, item) != list.end();
}

std::string service_of(std::uint8_t protocol, std::uint16_t port)
{
	return protocol == IPPROTO_ICMP ? "icmp" : text(format_protocol(protocol), ' ', port);
}

// Whether an entry admits at least some peers to the service.
bool is_listed(const DataPorts &ports, const std::string &service)
{
	return has(ports.services, service) ||
	       std::ranges::count(ports.restricted, service, &RestrictedService::service) != 0;
}

bool admits(const RestrictedService &entry, const std::string &interface, const std::string &peer)
{
	const auto address = parse_address(peer);
	const auto contains_peer = [&](const Network &network) {
		return address && network.contains(*address);
	};
	return (entry.interfaces.empty() || has(entry.interfaces, interface)) &&
	       (entry.sources.empty() || std::ranges::any_of(entry.sources, contains_peer));
}

bool is_loopback(const std::string &address)
{
	return address.starts_with("127.") || address == "::1";
}

bool is_wildcard(const std::string &address)
{
	return address == "0.0.0.0" || address == "::";
}

// Ignores UDP sockets on ephemeral ports, DHCP clients, whose replies pass, and multicast, which never passes
// a data port. It also ignores systemd-resolved's TCP listener for LLMNR, whose clients need multicast first.
bool is_no_service(const HostView &host, const HostSocket &socket)
{
	constexpr std::uint16_t llmnr = 5355;
	if (socket.port == llmnr)
		return true;
	constexpr std::array<std::uint16_t, 3> ports = {68, 546, 5353};
	return socket.protocol == IPPROTO_UDP &&
	       (std::ranges::find(ports, socket.port) != ports.end() ||
		(socket.port >= host.first_own_port && socket.port <= host.last_own_port) ||
		(socket.port >= NW_HOST_PORT_FIRST && socket.port < NW_HOST_PORT_FIRST + NW_HOST_PORT_COUNT));
}

class Search {
public:
	Search(const HostView &host, const DataPorts &ports, const std::string &management, bool admits_ipv6)
	    : host_(host), ports_(ports), admits_ipv6_(admits_ipv6)
	{
		for (const HostAddress &each : host.addresses)
			if (has(ports.interfaces, each.interface))
				data_addresses_.push_back(each.address);
			else if (management.empty() ? !is_container_link(each.interface)
						    : each.interface == management)
				has_other_access_ = true;
	}

	std::vector<Loss> run()
	{
		for (const HostSocket &socket : host_.sockets)
			if (socket.peer.empty())
				inspect_service(socket);
		for (const HostSocket &socket : host_.sockets)
			if (!socket.peer.empty())
				inspect_session(socket);
		return std::move(losses_);
	}

private:
	void inspect_service(const HostSocket &socket)
	{
		const bool is_lost = is_wildcard(socket.address) ? !has_other_access_
								 : has(data_addresses_, socket.address);
		if (is_lost && !is_no_service(host_, socket))
			add(socket);
	}

	// XDP admits the replies to connections that this host opened.
	void inspect_session(const HostSocket &socket)
	{
		const auto service = std::ranges::find_if(host_.sockets, [&](const HostSocket &other) {
			return other.peer.empty() && other.protocol == socket.protocol &&
			       other.port == socket.port;
		});
		if (socket.protocol == IPPROTO_TCP && service != host_.sockets.end() &&
		    has(data_addresses_, socket.address) && !is_loopback(socket.peer))
			add(socket);
	}

	// A peer can use the address of another port than the one on which its packets arrive.
	[[nodiscard]] std::string ingress_of(const HostSocket &session) const
	{
		std::string routed = host_.interface_towards ? host_.interface_towards(session.peer) : "";
		if (has(ports_.interfaces, routed))
			return routed;
		return std::ranges::find(host_.addresses, session.address, &HostAddress::address)->interface;
	}

	// A restricted entry keeps a listener reachable, but not necessarily for the peer of a session.
	[[nodiscard]] bool is_kept(const HostSocket &socket) const
	{
		const std::string service = service_of(socket.protocol, socket.port);
		if (socket.peer.empty())
			return is_listed(ports_, service);
		return has(ports_.services, service) ||
		       std::ranges::any_of(ports_.restricted, [&](const RestrictedService &entry) {
			       return entry.service == service &&
				      admits(entry, ingress_of(socket), socket.peer);
		       });
	}

	void add(const HostSocket &socket)
	{
		const bool is_ipv6 = socket.address.contains(':') && socket.address != "::";
		if (is_kept(socket) && (admits_ipv6_ || !is_ipv6 || socket.peer.empty()))
			return;
		auto loss = std::ranges::find_if(losses_, [&](const Loss &other) {
			return other.protocol == socket.protocol && other.port == socket.port &&
			       other.is_ipv6 == is_ipv6;
		});
		if (loss == losses_.end())
			loss = losses_.insert(loss,
					      {socket.protocol, socket.port, is_ipv6, socket.inode, {}});
		if (socket.peer.empty() || has(loss->peers, socket.peer))
			return;
		loss->peers.push_back(socket.peer);
		if (const std::string ingress = ingress_of(socket); !has(loss->interfaces, ingress))
			loss->interfaces.push_back(ingress);
	}

	const HostView &host_;
	const DataPorts &ports_;
	bool admits_ipv6_;
	std::vector<std::string> data_addresses_;
	bool has_other_access_ = false;
	std::vector<Loss> losses_;
};

std::string words_of(const Loss &loss, const std::string &program)
{
	std::string words = service_of(loss.protocol, loss.port);
	if (loss.is_ipv6)
		words += " over IPv6, which needs dataplane.ipv6, too,";
	if (!program.empty())
		words += text(" (", program, ')');
	for (const std::string &peer : loss.peers)
		words += text(peer == loss.peers.front() ? " with a session from " : ", ", peer);
	return words;
}

// A service that is already restricted opens only to the peers that would lose it.
dataplane::HostService entry_for(const Loss &loss, const DataPorts &ports)
{
	dataplane::HostService entry{.protocol = loss.protocol, .port = loss.port};
	entry.is_dhcp = loss.protocol == IPPROTO_UDP && loss.port == dataplane::HostService::dhcp_port;
	if (is_listed(ports, service_of(loss.protocol, loss.port)))
		for (const std::string &peer : loss.peers)
			if (const auto network = parse_network(peer);
			    network && entry.sources.size() < NW_HOST_SOURCE_LIMIT)
				entry.sources.push_back(*network);
	return entry;
}

// Returns the whole list, because it replaces the configured one.
std::string services_line(const DataplaneConfig &config, const std::vector<Loss> &losses)
{
	std::vector<dataplane::HostService> services = config.host_services;
	const DataPorts ports = data_ports_of(config);
	for (const Loss &loss : losses)
		if (auto entry = entry_for(loss, ports); std::ranges::count(services, entry) == 0)
			services.push_back(std::move(entry));
	std::string line = "host_services: [";
	for (const dataplane::HostService &service : services)
		line += text(line.ends_with('[') ? "" : ", ", format_host_service(service));
	return line + ']';
}

// Removes the peers and services that were already unreachable with the `settled` configuration.
void remove_earlier_losses(std::vector<Loss> &losses, const Loss &old, const DataPorts &settled,
			   const DataPorts &now)
{
	const std::string service = service_of(old.protocol, old.port);
	std::erase_if(losses, [&](const Loss &loss) {
		if (loss.protocol != old.protocol || loss.port != old.port || loss.is_ipv6 != old.is_ipv6)
			return false;
		const auto was_lost = [&](const std::string &peer) { return has(old.peers, peer); };
		return !is_listed(settled, service) ||
		       (is_listed(now, service) && std::ranges::all_of(loss.peers, was_lost));
	});
}

// "tcp 22 in0 10.0.0.0/24". The name of an interface has no slash.
std::string format_restricted(const RestrictedService &entry)
{
	std::string line = entry.service;
	for (const std::string &interface : entry.interfaces)
		line += ' ' + interface;
	for (const Network &network : entry.sources)
		line += text(' ', format_address(network.address), '/', int{network.length});
	return line;
}

RestrictedService parse_restricted(const std::string &line)
{
	std::istringstream words(line);
	std::string protocol, port;
	words >> protocol >> port;
	RestrictedService entry{text(protocol, ' ', port)};
	for (std::string word; words >> word;)
		if (!word.contains('/'))
			entry.interfaces.push_back(word);
		else if (const auto network = parse_network(word))
			entry.sources.push_back(*network);
	return entry;
}

std::string note_of(const DataPorts &ports)
{
	std::string note = "# Who reaches this host through these ports was settled.\n";
	for (const std::string &interface : ports.interfaces)
		note += text("port ", interface, '\n');
	for (const std::string &service : ports.services)
		note += text("service ", service, '\n');
	for (const RestrictedService &entry : ports.restricted)
		note += text("restricted ", format_restricted(entry), '\n');
	return note;
}

DataPorts read_note(const std::string &note)
{
	DataPorts ports;
	std::istringstream lines(note);
	for (std::string line; std::getline(lines, line);) {
		if (line.starts_with("port "))
			ports.interfaces.push_back(line.substr(5));
		if (line.starts_with("service "))
			ports.services.push_back(line.substr(8));
		if (line.starts_with("restricted "))
			ports.restricted.push_back(parse_restricted(line.substr(11)));
	}
	return ports;
}

} // namespace

bool is_container_link(const std::string &interface)
{
	constexpr std::array prefixes = {"docker", "br-", "virbr",   "lxcbr", "lxdbr", "incusbr",
					 "podman", "cni", "flannel", "veth",  "vnet",  "tap"};
	return std::ranges::any_of(prefixes,
				   [&](const char *prefix) { return interface.starts_with(prefix); });
}

DataPorts data_ports_of(const DataplaneConfig &config)
{
	DataPorts ports;
	for (const dataplane::PortSpec &port : config.ports)
		ports.interfaces.push_back(port.interface);
	for (const dataplane::HostService &service : config.host_services) {
		if (service.is_remote || (service.is_restricted() && service.port == 0))
			continue;
		if (!service.is_restricted()) {
			ports.services.push_back(service_of(service.protocol, service.port));
			continue;
		}
		RestrictedService entry{service_of(service.protocol, service.port), {}, service.sources};
		for (const dataplane::PortSpec &port : config.ports)
			if (service.side != NW_SIDE_BOTH && port.side == service.side)
				entry.interfaces.push_back(port.interface);
		ports.restricted.push_back(std::move(entry));
	}
	std::ranges::sort(ports.interfaces);
	return ports;
}

std::vector<Loss> losses_of(const HostView &host, const DataPorts &ports, const std::string &management,
			    bool admits_ipv6)
{
	return Search(host, ports, management, admits_ipv6).run();
}

LockoutGuard::LockoutGuard(Files &files, const std::string &state_directory, bool has_served)
    : files_(files), path_(state_directory + "/data-ports"), has_served_(has_served)
{
}

Result<> LockoutGuard::ask(const Config &config, const HostView &host,
			   const std::function<std::string(std::uint64_t)> &program_of) const
{
	const DataPorts now = data_ports_of(config.dataplane);
	const auto note = files_.read(path_);
	const DataPorts settled = read_note(note.value_or(""));
	if (now == settled)
		return {};
	std::vector<Loss> losses = losses_of(host, now, config.management_interface, config.dataplane.ipv6);
	if (!settled.interfaces.empty()) // a client without earlier access loses nothing
		for (const Loss &old : losses_of(host, settled, config.management_interface))
			remove_earlier_losses(losses, old, settled, now);
	// The running proxy still listens on the previous proxy.port.
	std::erase_if(losses, [&](const Loss &loss) { return program_of(loss.inode) == "neuwerk-proxy"; });
	if (losses.empty())
		return {};
	std::string lost;
	for (const Loss &loss : losses)
		lost += text(lost.empty() ? "" : "; ", words_of(loss, program_of(loss.inode)));
	const bool is_upgrade = !note && has_served_;
	if (config.dataplane.allow_lockout || is_upgrade) {
		log::warning(text("not reachable through the data ports: ", lost));
		return {};
	}
	return fail(ErrorKind::invalid_argument,
		    text("starting would cut off access to this host through its data ports: ", lost,
			 ". To keep access, add this to the configuration under `dataplane:`: `",
			 services_line(config.dataplane, losses),
			 "`. To start anyway, set `allow_lockout: true`"));
}

void LockoutGuard::remember(const DataplaneConfig &config)
{
	const std::string note = note_of(data_ports_of(config));
	if (files_.read(path_).value_or("") == note)
		return;
	if (const auto written = write_note(files_, path_, note); !written)
		log::warning(text("the next start may repeat the lockout check: ", written.error().what));
}

void LockoutGuard::forget()
{
	if (const auto written = write_note(files_, path_, ""); !written)
		log::warning(text("the next start will skip the lockout check: ", written.error().what));
}

} // namespace neuwerk::daemon
