// Parses /proc/net and the result of getifaddrs(3).
#include "controller/host/host_sockets.h"

#include "base/text.h"
#include "base/address.h"
#include "controller/host/routes.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netinet/in.h>

#include <array>
#include <cerrno>
#include <charconv>
#include <cstring>
#include <filesystem>
#include <optional>
#include <sstream>
#include <bit>

namespace neuwerk::daemon {

namespace {

constexpr unsigned state_established = 1, state_unconnected = 7,
		   state_listen = 10; // the kernel's tcp_states.h

template <typename Number>
std::optional<Number> read_number(std::string_view word, int base)
{
	Number number{};
	const auto [end, error] = std::from_chars(word.data(), word.data() + word.size(), number, base);
	return error == std::errc() && end == word.data() + word.size() ? std::optional(number)
									: std::nullopt;
}

struct Place {
	std::string address;
	std::uint16_t port;
};

// Parses "0100007F:0035": the address as 32-bit words in memory order, then the port as a hex number.
std::optional<Place> read_place(std::string_view word)
{
	const auto colon = word.find(':');
	if (colon != 8 && colon != 32)
		return {};
	std::array<std::uint32_t, 4> words{};
	for (std::size_t i = 0; i < colon / 8; i++) {
		const auto part = read_number<std::uint32_t>(word.substr(8 * i, 8), 16);
		if (!part)
			return {};
		words[i] = *part;
	}
	const auto port = read_number<std::uint16_t>(word.substr(colon + 1), 16);
	if (!port)
		return {};
	return Place{format_address(colon == 8 ? ipv4(ntohl(words[0])) : std::bit_cast<Address>(words)),
		     *port};
}

Result<std::vector<HostAddress>> read_addresses()
{
	ifaddrs *list = nullptr;
	if (getifaddrs(&list) != 0)
		return std::unexpected(system_error("getifaddrs", "addresses of this host", errno));
	std::vector<HostAddress> addresses;
	for (const ifaddrs *entry = list; entry; entry = entry->ifa_next) {
		const auto address = address_of(entry->ifa_addr);
		const bool is_up = (entry->ifa_flags & IFF_UP) && (entry->ifa_flags & IFF_RUNNING);
		if (address && is_up && !(entry->ifa_flags & IFF_LOOPBACK) && !address->is_link_local())
			addresses.push_back({entry->ifa_name, format_address(*address)});
	}
	freeifaddrs(list);
	return addresses;
}

std::string interface_of_route(const std::string &peer)
{
	const auto route =
		parse_address(peer).and_then([](Address address) { return kernel_routes().to(address); });
	return route && *route ? (*route)->interface : "";
}

} // namespace

std::vector<HostSocket> parse_sockets(std::uint8_t protocol, std::string_view table)
{
	std::vector<HostSocket> sockets;
	std::istringstream lines{std::string(table)};
	for (std::string line; std::getline(lines, line);) {
		std::istringstream words(line);
		std::array<std::string, 10>
			word; // sl local remote state queues timer retransmits uid timeout inode
		for (std::string &each : word)
			words >> each;
		const auto local = read_place(word[1]), remote = read_place(word[2]);
		const auto state = read_number<unsigned>(word[3], 16);
		const auto inode = read_number<std::uint64_t>(word[9], 10);
		if (!local || !remote || !state || !inode) // the heading
			continue;
		const bool waits = *state == (protocol == IPPROTO_TCP ? state_listen : state_unconnected);
		if (waits || *state == state_established)
			sockets.push_back({protocol, local->address, local->port,
					   waits ? std::string() : remote->address, *inode});
	}
	return sockets;
}

Result<HostView> view_host(Files &files, const std::string &own_ports)
{
	auto addresses = NW_TRY(read_addresses());
	HostView view{
		.sockets = {}, .addresses = std::move(addresses), .interface_towards = interface_of_route};
	for (const char *name : {"tcp", "tcp6", "udp", "udp6"}) {
		const auto table = files.read(text("/proc/self/net/", name));
		if (!table && table.error().kind == ErrorKind::not_found) // a host without IPv6
			continue;
		if (!table)
			return std::unexpected(table.error());
		const std::uint8_t protocol = name[0] == 't' ? IPPROTO_TCP : IPPROTO_UDP;
		for (HostSocket &socket : parse_sockets(protocol, *table))
			view.sockets.push_back(std::move(socket));
	}
	std::istringstream range(own_ports);
	if (std::uint16_t first = 0, last = 0; range >> first >> last) {
		view.first_own_port = first;
		view.last_own_port = last;
	}
	return view;
}

std::string program_of(std::uint64_t inode)
{
	namespace fs = std::filesystem;
	const std::string wanted = text("socket:[", inode, ']');
	std::error_code code;
	for (const auto &process : fs::directory_iterator("/proc", code)) {
		if (!read_number<int>(process.path().filename().string(), 10))
			continue;
		std::error_code gone; // the process may exit during the scan
		for (fs::directory_iterator file(process.path() / "fd", gone), end; !gone && file != end;
		     file.increment(gone)) {
			std::error_code closed;
			if (fs::read_symlink(file->path(), closed).string() != wanted)
				continue;
			SystemFiles files;
			std::string name = files.read((process.path() / "comm").string()).value_or("");
			return name.substr(0, name.find('\n'));
		}
	}
	return {};
}

} // namespace neuwerk::daemon
