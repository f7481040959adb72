// Datagrams in pieces (RFC 791 §3.2, RFC 8200 §4.5). A later fragment has no ports, so it gets those of its
// first one and goes the way that this one went: what policy denies to one it denies to all.
//
//  1. nobody knows its first one (yet)                  dropped_fragment; poller/early_fragments.h may hold
//  it
//  2. it overlaps another one in part, or there are two ends or two beginnings: it and whatever comes after
//     it of the datagram                                 dropped_fragment_overlap
//  3. the same place once more: a duplicate, and passes as one of a whole packet would
//
// RFC 5722 asks that for IPv6, and its reason holds for IPv4: nobody sends overlapping fragments for a good
// purpose.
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
	// Datagrams under way. They share places by sender, so that a flood of one sender costs itself and
	// few others. Where no place is free, the datagram that was silent longest gives its own.
	static constexpr std::size_t sender_groups = 64, datagrams_per_group = 16;
	// Of one datagram: 65,535 bytes over a link of 576 are 119.
	static constexpr std::size_t piece_limit = 128;
	// Since the last new piece. Senders send all at once, and identifications of a busy one come round in
	// seconds (RFC 4963): who remembers longer mixes datagrams up.
	static constexpr std::uint64_t patience_ns = 2'000'000'000;
	// As long as Linux waits for the rest of a datagram.
	static constexpr std::uint64_t spoilt_ns = 30'000'000'000;

	// `seed` is a secret.
	explicit Fragments(std::uint64_t seed = 0);

	// What nw_parse called dropped_fragment. NW_UNDECIDED: the tuple is complete now, and the fragment
	// goes the way of a whole packet.
	[[nodiscard]] nw_verdict complete(nw_packet &packet, std::uint64_t now_ns);

	// Two clients behind one address may send the same identification to one remote, which would put
	// their pieces together (RFC 6864 §5.3). So a piece that was translated, or a packet that will be cut
	// into some, gets one that tells its client apart. Once per packet.
	void keep_apart(nw_packet &packet) const;

private:
	struct Piece { // in units of 8 bytes, the end rounded up
		std::uint16_t begin;
		std::uint16_t end;
		bool operator==(const Piece &) const = default;
	};
	struct Datagram {
		DatagramId id;
		std::uint16_t zone;
		std::uint16_t source_port_be;
		std::uint16_t destination_port_be;
		std::uint8_t protocol; // 0: this place is free
		std::uint8_t icmp_type;
		std::uint8_t icmp_code;
		bool is_spoilt;
		std::uint16_t end;   // of the last piece, in units; 0: it has not come
		std::uint16_t units; // that have come
		std::uint16_t piece_count;
		std::uint64_t last_ns;
		std::array<Piece, piece_limit> pieces;

		[[nodiscard]] bool is_over(std::uint64_t now_ns) const;
		[[nodiscard]] bool is_of(const Fragment &fragment, const nw_packet &packet) const;
		void begin(const Fragment &fragment, const nw_packet &packet);
		[[nodiscard]] bool begins_like(const nw_packet &packet) const;
		// Whether a piece may stand beside those that have come.
		[[nodiscard]] bool has_room_for(Piece piece, bool is_last) const;
		[[nodiscard]] nw_verdict add(const Fragment &fragment, const nw_packet &packet,
					     std::uint64_t now_ns);
		void name(nw_packet &packet) const;
	};

	// Where this fragment's datagram stands, or where it can begin.
	[[nodiscard]] Datagram &place_of(const Fragment &fragment, const nw_packet &packet,
					 std::uint64_t now_ns);
	[[nodiscard]] std::uint32_t mixed(const nw_address &address) const;

	std::uint64_t seed_;
	std::vector<Datagram> datagrams_;
};

} // namespace neuwerk::dataplane
