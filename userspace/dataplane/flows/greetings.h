// The first bytes of flows that a grant let in, until their ClientHello is whole.
//
// No packet is held: a server acts on a whole hello only, so the packet that completes it is the one to
// judge.
#pragma once

#include "path/parse.h"
#include "base/tls/tls.h"

#include <list>
#include <unordered_map>

namespace neuwerk::dataplane {

class Greetings {
public:
	// Hellos of which a part is known, and those of one flow (QUIC). The oldest gives way: what its flow
	// says afterwards is unreadable.
	static constexpr std::size_t partial_limit_count = 1024, partials_per_flow = 4;

	// An outbound packet of the flow in `line`. nullopt: it lies too far ahead of what is known, and must
	// come again.
	[[nodiscard]] std::optional<tls::Greeting> read(std::uint32_t line, const nw_packet &packet);
	// Returns the first sequence number of a TCP flow that has shown its SYN and no payload.
	[[nodiscard]] std::optional<std::uint32_t> unused_sequence(std::uint32_t line) const;
	void refuse(std::uint32_t line); // from now on it is unreadable
	void forget(std::uint32_t line);
	void move(std::uint32_t from, std::uint32_t to);

private:
	struct Partial {
		std::uint32_t line;
		std::string connection_id;
		tls::Hello hello = {};
	};
	using Partials = std::list<Partial>; // oldest first
	struct Flow {
		std::uint32_t first_sequence = 0;      // TCP
		std::optional<std::string> greeted_id; // QUIC: the connection that was read last
		bool is_unreadable = false;
		std::vector<Partials::iterator> partials;
	};

	[[nodiscard]] std::optional<tls::Greeting> read_segment(std::uint32_t line, const nw_packet &packet);
	[[nodiscard]] tls::Greeting read_initial(std::uint32_t line, const tls::QuicPacket &packet);
	Partials::iterator begin_partial(std::uint32_t line, std::string_view connection_id);
	void end_partial(Partials::iterator partial);

	std::unordered_map<std::uint32_t, Flow> flows_; // by outbound line
	Partials partials_;
};

} // namespace neuwerk::dataplane
