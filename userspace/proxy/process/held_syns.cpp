// Reads the ring of hold_syn.bpf.c, and sends segments through raw sockets.
#include "proxy/process/held_syns.h"

#include "abi/flow.h"
#include "abi/held_syn.h"
#include "base/files.h"
#include "path/checksum.h"

#include "hold_syn.skel.h"

#include <bpf/libbpf.h>
#include <netinet/in.h>
#include <netinet/ip.h>
#include <netinet/ip6.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <bit>
#include <cstring>

namespace neuwerk::proxy {

namespace {

constexpr std::size_t syns_per_turn = 32;

template <typename Header>
Header header_at(const void *bytes)
{
	Header header{};
	std::memcpy(&header, bytes, sizeof header);
	return header;
}

std::string bytes_of(const auto &header)
{
	return {reinterpret_cast<const char *>(&header), sizeof header};
}

HeldSyn syn_of(const nw_held_syn &record)
{
	const auto v4 = header_at<iphdr>(record.ip);
	const auto v6 = header_at<ip6_hdr>(record.ip);
	const auto tcp = header_at<tcphdr>(record.tcp);
	const auto address = [&](std::uint32_t narrow_be, const in6_addr &wide) {
		return v4.version == IPVERSION ? ipv4(ntohl(narrow_be))
					       : Address(std::bit_cast<Address::Bytes>(wide));
	};
	return {{address(v4.saddr, v6.ip6_src), ntohs(tcp.source)},
		{address(v4.daddr, v6.ip6_dst), ntohs(tcp.dest)},
		{reinterpret_cast<const char *>(record.tcp), tcp.doff * sizeof(std::uint32_t)}};
}

// The ::ffff: before an IPv4 address adds nothing to a checksum. The kernel completes an IPv4 header.
std::string packet_of(const Address &from, const Address &to, std::string segment)
{
	const std::uint16_t size_be = htons(static_cast<std::uint16_t>(segment.size()));
	segment.replace(offsetof(tcphdr, check), 2, 2, '\0');
	const std::string summed = bytes_of(from.bytes()) + bytes_of(to.bytes()) +
				   bytes_of(htons(IPPROTO_TCP)) + bytes_of(size_be) + segment;
	segment.replace(offsetof(tcphdr, check), 2,
			bytes_of(nw_checksum_of(reinterpret_cast<const __u8 *>(summed.data()),
						static_cast<__u32>(summed.size()))));
	if (to.is_ipv4())
		return bytes_of(iphdr{.ihl = 5,
				      .version = IPVERSION,
				      .ttl = IPDEFTTL,
				      .protocol = IPPROTO_TCP,
				      .saddr = htonl(from.to_ipv4()),
				      .daddr = htonl(to.to_ipv4())}) +
		       segment;
	return bytes_of(ip6_hdr{{{htonl(6U << 28), size_be, IPPROTO_TCP, IPDEFTTL}},
				std::bit_cast<in6_addr>(from.bytes()),
				std::bit_cast<in6_addr>(to.bytes())}) +
	       segment;
}

// steer.bpf.c would leave any other SYN to the listeners of the host.
bool is_steered(const HeldSyn &syn)
{
	const auto is_foreign = [](const Address &address) {
		return !address.is_loopback() && !address.is_unspecified() &&
		       (address.is_ipv4() || header_at<std::uint32_t>(address.bytes().data()) != 0);
	};
	return syn.client.address != syn.server.address && is_foreign(syn.client.address) &&
	       is_foreign(syn.server.address);
}

class HeldSyns final : public SynSource {
public:
	Result<> attach(std::span<const Fd> listeners)
	{
		if (!object_ || !raw_ipv4_)
			return std::unexpected(system_error("open", "the filter and socket for SYNs", errno));
		ring_.reset(ring_buffer__new(fd(), on_record, &taken_, nullptr));
		const int program = bpf_program__fd(object_->progs.nw_hold_syn);
		for (const Fd &listener : listeners)
			if (!ring_ || setsockopt(listener.get(), SOL_SOCKET, SO_ATTACH_BPF, &program,
						 sizeof program) != 0)
				return std::unexpected(system_error("attach", "the filter for SYNs", errno));
		return {};
	}

	[[nodiscard]] int fd() const override
	{
		return bpf_map__fd(object_->maps.held_syns);
	}

	std::vector<HeldSyn> take() override
	{
		ring_buffer__consume(ring_.get());
		return std::exchange(taken_, {});
	}

	// The address of sendto() chooses the route, whatever the packet's own destination is.
	void release(const HeldSyn &syn) override
	{
		send(packet_of(syn.client.address, syn.server.address, syn.header),
		     syn.client.address.is_ipv4() ? ipv4_loopback
						  : Address(std::bit_cast<Address::Bytes>(in6addr_loopback)));
	}

	void reset(const HeldSyn &syn) override
	{
		tcphdr answer{};
		answer.source = htons(syn.server.port);
		answer.dest = htons(syn.client.port);
		answer.ack_seq = htonl(ntohl(header_at<tcphdr>(syn.header.data()).seq) + 1);
		answer.doff = sizeof answer / sizeof(std::uint32_t);
		answer.rst = answer.ack = 1;
		send(packet_of(syn.server.address, syn.client.address, bytes_of(answer)), syn.client.address);
	}

private:
	static int on_record(void *context, void *record, std::size_t)
	{
		auto &taken = *static_cast<std::vector<HeldSyn> *>(context);
		if (HeldSyn syn = syn_of(*static_cast<const nw_held_syn *>(record)); is_steered(syn))
			taken.push_back(std::move(syn));
		return taken.size() < syns_per_turn ? 0 : -EAGAIN;
	}

	// If it fails, the client sends its SYN again.
	void send(const std::string &packet, const Address &route) const
	{
		const std::string to =
			route.is_ipv4()
				? bytes_of(sockaddr_in{.sin_family = AF_INET,
						       .sin_addr = {htonl(route.to_ipv4())}})
				: bytes_of(sockaddr_in6{.sin6_family = AF_INET6,
							.sin6_addr = std::bit_cast<in6_addr>(route.bytes())});
		sendto((route.is_ipv4() ? raw_ipv4_ : raw_ipv6_).get(), packet.data(), packet.size(),
		       MSG_DONTWAIT, reinterpret_cast<const sockaddr *>(to.data()),
		       static_cast<socklen_t>(to.size()));
	}

	Fd raw_ipv6_{socket(AF_INET6, SOCK_RAW | SOCK_CLOEXEC, IPPROTO_RAW)};
	Fd raw_ipv4_{socket(AF_INET, SOCK_RAW | SOCK_CLOEXEC, IPPROTO_RAW)};
	std::unique_ptr<hold_syn_bpf, void (*)(hold_syn_bpf *)> object_{hold_syn_bpf__open_and_load(),
									hold_syn_bpf__destroy};
	std::unique_ptr<ring_buffer, void (*)(ring_buffer *)> ring_{nullptr, ring_buffer__free};
	std::vector<HeldSyn> taken_;
};

} // namespace

Result<std::shared_ptr<SynSource>> hold_syns(std::span<const Fd> listeners)
{
	auto syns = std::make_shared<HeldSyns>();
	return syns->attach(listeners).transform([&] { return std::shared_ptr<SynSource>(syns); });
}

} // namespace neuwerk::proxy
