// What the poller remembers of a line beside the table: its partner, age and owner, and totals that do not
// wrap.
//
// Eight bytes a line; only one that has carried gigabytes has totals of its own.
// Written by the packet thread; readable from any thread.
#pragma once

#include "abi/flow.h"
#include "dataplane/flows/zeroed_array.h"

#include <cstdint>
#include <optional>

namespace neuwerk::dataplane {

struct FlowTotals {
	std::uint64_t packets;
	std::uint64_t bytes; // whole frames
};

// What the fair shares have counted a flow under.
struct FlowAccount {
	std::uint16_t group;
	bool counts_port;
};

// The time and the outbound packet count at which a flow's route moved to another uplink. Only the remainders
// are stored.
struct RouteLoss {
	static constexpr unsigned tick_modulus = 16, packet_modulus = 1024;
	unsigned tick, packets;
};

class FlowNotes {
public:
	FlowNotes(std::uint32_t line_count, std::uint32_t most_count);
	[[nodiscard]] bool grow(std::uint32_t line_count); // false: no memory

	// A new life of the line: totals start at what its `traffic` says now.
	void begin(std::uint32_t index, std::uint32_t partner);
	void end(std::uint32_t index);
	void move(std::uint32_t from, std::uint32_t to); // its partner is told
	[[nodiscard]] bool has_begun(std::uint32_t index) const;
	[[nodiscard]] std::uint32_t partner(std::uint32_t index) const;
	void set_start(std::uint32_t outbound, std::uint64_t now_ns);
	[[nodiscard]] std::uint32_t age_ms(std::uint32_t outbound, std::uint64_t now_ns) const;
	void set_account(std::uint32_t inbound, FlowAccount account);
	[[nodiscard]] FlowAccount account(std::uint32_t inbound) const;
	void set_route_loss(std::uint32_t inbound, std::optional<RouteLoss> loss); // set_account() clears it.
	[[nodiscard]] std::optional<RouteLoss> route_loss(std::uint32_t inbound) const;
	void prefetch(std::uint32_t index) const
	{
		__builtin_prefetch(&words_[index], 1);
	}

	// Adds what `traffic` gained since the last harvest: right as long as it gained less than 15 * 2^24
	// packets and 15 * 2^32 bytes, which NW_TRAFFIC_BYTES_BITS explains.
	void harvest(std::uint32_t index, std::uint64_t traffic);
	[[nodiscard]] FlowTotals totals(std::uint32_t index, std::uint64_t traffic) const;

private:
	struct Harvest {
		alignas(8) std::uint32_t sequence; // as that of a flow line
		FlowTotals totals;
	};
	void write(std::uint32_t index, const FlowTotals &totals);

	struct Words {
		std::uint32_t link; // the partner and two bits; 0: no flow has this line
		std::uint32_t
			value; // outbound: the start in milliseconds; inbound: FlowAccount and RouteLoss
	};
	ZeroedArray<Words> words_;
	ZeroedArray<Harvest> harvests_;
};

} // namespace neuwerk::dataplane
