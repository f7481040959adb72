// Describes a packet to evaluate, for `explain`, policy tests, diff examples and filters.
#pragma once

#include "base/ip.h"

#include <cstdint>

namespace neuwerk::model {

// Replaces the unknown address of a hostname. Rules rarely single it out, and no packet is sent to it.
[[nodiscard]] constexpr Address placeholder_for(const Address &source)
{
	return source.is_ipv4() ? ipv4(0x21000001)
				: Address({0x2d, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1});
}

// The first packet of a flow, as it arrives on an inside port.
struct Packet {
	Address source;
	Address destination;
	std::uint8_t protocol = 0;
	std::uint16_t source_port = 0;      // ICMP: identifier
	std::uint16_t destination_port = 0; // ICMP: ignored
	std::uint8_t icmp_type = 8;         // echo request
	std::uint8_t icmp_code = 0;

	[[nodiscard]] bool is_of_one_family() const
	{
		return source.is_ipv4() == destination.is_ipv4();
	}
	bool operator==(const Packet &) const = default;
};

} // namespace neuwerk::model
