// Copies a TCP segment out of a packet or its fragments, and writes it as a frame again.
#pragma once

#include "dataplane/flows/fragment.h"
#include "path/parse.h"
#include "base/tls/handshake.h"

#include <memory>

namespace neuwerk::dataplane {

// A written frame has no IP options, extension headers or fragments, so the receiver sees what was read.
struct Segment {
	static constexpr std::uint8_t urgent_flag = 0x20;

	std::uint8_t port = 0; // on which it arrived
	nw_wire_ethernet ethernet = {};
	nw_tuple tuple = {};
	std::uint8_t ttl = 64;
	__be16 identification_be = 0;
	bool may_fragment = false;
	nw_wire_tcp tcp = {};
	std::string options = {}, payload = {};
	std::uint8_t traffic_class = 0;
	std::uint32_t flow_label =
		0; // Routers and load balancers choose the server by it (RFC 6438, RFC 7098).

	// The packet has a TCP header. Of a first fragment, only the header is valid.
	[[nodiscard]] static Segment of(const nw_packet &packet, std::uint8_t port);

	[[nodiscard]] std::uint32_t sequence() const
	{
		return NW_HOST32(tcp.sequence_be);
	}
	[[nodiscard]] std::uint32_t acknowledgement() const
	{
		return NW_HOST32(tcp.acknowledgement_be);
	}
	[[nodiscard]] bool has(unsigned flags) const
	{
		return (tcp.flags & flags) == flags;
	}
	[[nodiscard]] bool has_valid_checksum() const;
	// Returns a segment with a part of the payload. FIN stays only on the last part.
	[[nodiscard]] Segment slice(std::size_t offset, std::size_t bytes) const;
	[[nodiscard]] std::vector<std::uint8_t> frame() const;
};

[[nodiscard]] bool is_fragmented(const nw_packet &packet);

// Reassembles one datagram at a time. The first fragment of another one replaces it.
class SegmentFragments {
public:
	// Returns the datagram's payload once it is complete, in segments that need no fragmentation.
	[[nodiscard]] std::vector<Segment> add(const nw_packet &packet, std::uint8_t port);
	[[nodiscard]] std::size_t memory_bytes() const;

private:
	struct Datagram {
		DatagramId id;
		Segment first;
		std::size_t payload_offset;
		std::size_t total_bytes = 0; // 0 until the last fragment has arrived
		tls::Stream bytes = {};
	};
	std::unique_ptr<Datagram> datagram_;
};

} // namespace neuwerk::dataplane
