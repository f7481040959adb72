// Tracks fragmented datagrams (RFC 791 §3.2, RFC 8200 §4.5). A later fragment has no ports, so it gets those
// of the first fragment, and therefore the same route and policy verdict.
//
//  1. If the first fragment is unknown, the verdict is dropped_fragment. poller/early_fragments.h may hold
//     the packet.
//  2. A partial overlap, or a conflicting first or last fragment, gives dropped_fragment_overlap. So do all
//     further fragments of that datagram.
//  3. An exact duplicate passes, like a duplicate of an unfragmented packet.
//
// RFC 5722 requires this for IPv6. It suits IPv4 too, because overlapping fragments have no legitimate use.
#pragma once

#include "abi/verdict.h"
#include "dataplane/flows/fragment.h"
#include "path/parse.h"

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

namespace neuwerk::dataplane {

class Fragments {
public:
	// Incomplete datagrams are grouped by sender, so a flood affects its sender and few others. In a full
	// group, the datagram that has been idle longest is evicted.
	static constexpr std::size_t sender_groups = 64, datagrams_per_group = 16;
	// Per datagram. 65,535 bytes need 119 fragments at an MTU of 576.
	static constexpr std::size_t piece_limit = 128;
	// Counts from the last new fragment. Senders send all fragments at once, and a busy sender reuses an
	// identification within seconds (RFC 4963), so a longer timeout would mix up datagrams.
	static constexpr std::uint64_t timeout_ns = 2'000'000'000;
	// As long as Linux waits for the rest of a datagram.
	static constexpr std::uint64_t invalid_timeout_ns = 30'000'000'000;

	// `seed` is a secret.
	explicit Fragments(std::uint64_t seed = 0);

	// Takes a packet that nw_parse reported as dropped_fragment. NW_UNDECIDED means that its tuple is now
	// complete, and that it is handled like an unfragmented packet.
	[[nodiscard]] nw_verdict complete(nw_packet &packet, std::uint64_t now_ns);

	// Rewrites the IP identification by client, in a translated fragment or a packet that will be
	// fragmented. Otherwise two clients behind one address could use the same identification, and the
	// remote would mix their fragments (RFC 6864 §5.3). Call it once per packet.
	void keep_apart(nw_packet &packet) const;

private:
	struct Extent { // in units of 8 bytes, the end rounded up
		std::uint16_t begin;
		std::uint16_t end;
		bool operator==(const Extent &) const = default;
	};
	struct Datagram {
		DatagramId id;
		std::uint16_t zone;
		std::uint16_t source_port_be;
		std::uint16_t destination_port_be;
		std::uint8_t protocol; // 0: this slot is free
		std::uint8_t icmp_type;
		std::uint8_t icmp_code;
		bool is_invalid;
		std::uint16_t end;   // of the last fragment, in units; 0: not received yet
		std::uint16_t units; // received so far
		std::uint16_t fragment_count;
		std::uint64_t last_ns;
		std::array<Extent, piece_limit> pieces;

		[[nodiscard]] bool is_over(std::uint64_t now_ns) const;
		[[nodiscard]] bool is_of(const Fragment &fragment, const nw_packet &packet) const;
		void begin(const Fragment &fragment, const nw_packet &packet);
		[[nodiscard]] bool begins_like(const nw_packet &packet) const;
		// Returns whether a fragment is consistent with those received so far.
		[[nodiscard]] bool is_consistent_with(Extent piece, bool is_last) const;
		[[nodiscard]] nw_verdict add(const Fragment &fragment, const nw_packet &packet,
					     std::uint64_t now_ns);
		void name(nw_packet &packet) const;
	};

	// Returns the slot of this fragment's datagram, or a slot for a new one.
	[[nodiscard]] Datagram &place_of(const Fragment &fragment, const nw_packet &packet,
					 std::uint64_t now_ns);
	[[nodiscard]] std::uint32_t mixed(const nw_address &address) const;

	std::uint64_t seed_;
	std::vector<Datagram> datagrams_;
};

} // namespace neuwerk::dataplane
