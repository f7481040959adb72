// Keeps bitmaps of the external ports in use towards busy remotes, so that a free port is found quickly.
//
// A bitmap is only a hint, and is corrected when the flow table contradicts it. Only a remote with thousands
// of flows has one. With fewer flows, nearly every candidate port is free.
#pragma once

#include "abi/config.h"
#include "abi/nat.h"
#include "dataplane/flows/zeroed_array.h"

#include <array>
#include <cstdint>
#include <optional>
#include <vector>

namespace neuwerk::dataplane {

inline constexpr std::uint16_t first_external_port = 1024;
// All ports from first_external_port up, except this host's ephemeral ports.
inline constexpr std::uint32_t external_port_count = 65536 - first_external_port - NW_HOST_PORT_COUNT;

[[nodiscard]] constexpr bool is_port_of_host(std::uint32_t port)
{
	return port >= NW_HOST_PORT_FIRST && port < NW_HOST_PORT_FIRST + NW_HOST_PORT_COUNT;
}

// These convert between an external port and its index. A port that flows may not use has no index.
[[nodiscard]] constexpr std::uint16_t port_at(std::uint32_t index)
{
	const std::uint32_t port = first_external_port + index;
	return static_cast<std::uint16_t>(port < NW_HOST_PORT_FIRST ? port : port + NW_HOST_PORT_COUNT);
}
[[nodiscard]] constexpr std::optional<std::uint32_t> index_of(std::uint16_t port)
{
	if (port < first_external_port || is_port_of_host(port))
		return {};
	return port - first_external_port - (port < NW_HOST_PORT_FIRST ? 0 : NW_HOST_PORT_COUNT);
}
static_assert(port_at(external_port_count - 1) == 65535);
static_assert(index_of(65535) == external_port_count - 1 && index_of(1024) == 0);

// The indexes of the ports that dataplane.nat.ports leaves.
struct PortSpan {
	std::uint32_t first = 0, count = external_port_count;

	[[nodiscard]] static PortSpan of(const nw_nat_config &nat);
	[[nodiscard]] bool contains(std::optional<std::uint32_t> index) const
	{
		return index && *index - first < count;
	}
	// The result is uniform up to one part in 2^16.
	[[nodiscard]] std::uint32_t pick(std::uint32_t random) const
	{
		return first + static_cast<std::uint32_t>(std::uint64_t{random} * count >> 32);
	}
};

class PortMap {
public:
	void set(std::uint32_t index, bool is_taken);

	// Returns the next free or taken index from `from` on, wrapping around, or nothing if there is none.
	[[nodiscard]] std::optional<std::uint32_t> next(std::uint32_t from, bool is_taken) const;
	[[nodiscard]] std::optional<std::uint32_t> next_free(std::uint32_t from, PortSpan span) const;

	// The position of the search for a reclaimable port, and its number of consecutive misses in
	// `walk_tick`.
	std::uint32_t hand;
	std::uint32_t walked;
	std::uint16_t walk_tick;

private:
	static constexpr std::uint32_t word_count = external_port_count / 64;
	static_assert(external_port_count % 64 == 0);
	std::array<std::uint64_t, word_count> taken_;
};

// A fixed number of maps in one zeroed array, so that memory is used only where maps are.
class PortMaps {
public:
	explicit PortMaps(std::uint32_t count);

	// Returns the number of an empty map, from 1, or 0 if all are in use.
	[[nodiscard]] std::uint32_t open();
	void close(std::uint32_t number);
	[[nodiscard]] PortMap &operator[](std::uint32_t number)
	{
		return maps_[number - 1];
	}

private:
	ZeroedArray<PortMap> maps_;
	std::vector<std::uint32_t> unused_;
};

} // namespace neuwerk::dataplane
