// Frames, BPF objects and interface counters.
#include "hands.h"

#include <bpf/bpf.h>

#include <arpa/inet.h>
#include <netinet/ether.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <sstream>

namespace {

constexpr __u16 first_source_port = 10'000;
constexpr const char *client_address = "10.0.0.2";
constexpr const char *client_mac = "02:00:00:00:01:02";

// The one's complement sum over big-endian words (RFC 1071), not yet inverted.
__u32 sum_of(const void *bytes, std::size_t count)
{
	const auto *at = static_cast<const __u8 *>(bytes);
	__u32 sum = 0;
	for (std::size_t i = 0; i + 1 < count; i += 2)
		sum += static_cast<__u32>(at[i] << 8 | at[i + 1]);
	return sum;
}

} // namespace

void give_up(const std::string &what)
{
	std::fprintf(stderr, "nw_bench: %s: %s\n", what.c_str(), std::strerror(errno));
	std::exit(1);
}

__be16 checksum_of(__u32 sum)
{
	while (sum >> 16)
		sum = (sum & 0xffff) + (sum >> 16);
	return NW_BE16(static_cast<__u16>(~sum));
}

nw_bench_frame make_frame(const char *destination, const char *mac, __u16 port)
{
	nw_bench_frame frame{};
	const ether_addr *to = ether_aton(mac);
	if (!to)
		give_up(std::string("not a MAC address: ") + mac);
	std::memcpy(frame.ethernet.destination, to, 6);
	std::memcpy(frame.ethernet.source, ether_aton(client_mac), 6);
	frame.ethernet.ethertype_be = NW_BE16(NW_ETHERTYPE_IPV4);

	constexpr __u16 udp_bytes = sizeof(frame.udp) + sizeof(frame.payload);
	frame.ip.version_and_words = 0x45;
	frame.ip.total_bytes_be = NW_BE16(sizeof(frame.ip) + udp_bytes);
	frame.ip.ttl = 64;
	frame.ip.protocol = NW_PROTOCOL_UDP;
	__be32 address = 0;
	inet_pton(AF_INET, client_address, &address);
	frame.ip.source_be = address;
	if (inet_pton(AF_INET, destination, &address) != 1)
		give_up(std::string("not an IPv4 address: ") + destination);
	frame.ip.destination_be = address;
	frame.ip.checksum_be = checksum_of(sum_of(&frame.ip, sizeof(frame.ip)));

	frame.udp.source_be = NW_BE16(first_source_port);
	frame.udp.destination_be = NW_BE16(port);
	frame.udp.bytes_be = NW_BE16(udp_bytes);
	const __u32 pseudo_header = sum_of(&frame.ip.source_be, 8) + NW_PROTOCOL_UDP + udp_bytes;
	frame.udp.checksum_be = checksum_of(pseudo_header + sum_of(&frame.udp, udp_bytes));
	return frame;
}

bpf_object *load(const std::string &folder, const char *name)
{
	const std::string path = folder + "/bench_" + name + ".bpf.o";
	bpf_object *object = bpf_object__open_file(path.c_str(), nullptr);
	if (!object || bpf_object__load(object))
		give_up("load " + path);
	return object;
}

int program_of(bpf_object *object, const char *name)
{
	return bpf_program__fd(bpf_object__find_program_by_name(object, name));
}

void set_only_element(bpf_object *object, const char *map, const void *value)
{
	const __u32 zero = 0;
	if (bpf_map_update_elem(bpf_object__find_map_fd_by_name(object, map), &zero, value, 0))
		give_up(std::string("set ") + map);
}

std::vector<__u64> counters_of(const std::string &interface)
{
	std::ifstream table("/proc/thread-self/net/dev");
	std::string line;
	while (std::getline(table, line)) {
		const auto colon = line.find(interface + ":");
		if (colon == std::string::npos)
			continue;
		std::istringstream fields(line.substr(colon + interface.size() + 1));
		std::vector<__u64> counters(16);
		for (__u64 &counter : counters)
			fields >> counter;
		return counters;
	}
	give_up("interface " + interface);
}

void read_flows(nw_bench_settings &settings, const std::string &words)
{
	const std::size_t plus = words.find('+');
	settings.is_once = plus != std::string::npos;
	settings.first_flow = settings.is_once ? static_cast<__u32>(std::stoul(words)) : 0;
	settings.flows = static_cast<__u32>(std::stoul(words.substr(plus + 1)));
	if (!settings.flows)
		give_up("flows " + words);
}
