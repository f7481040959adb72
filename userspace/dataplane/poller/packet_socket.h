// Transmits frames through the kernel where AF_XDP cannot: on a generic port, and above the size of a page.
#pragma once

#include "abi/config.h"
#include "base/fd.h"
#include "base/result.h"

#include <cstdint>
#include <span>

namespace neuwerk::dataplane {

class PacketSocket {
public:
	PacketSocket() = default; // transmits nothing

	// Needs CAP_NET_RAW and CAP_NET_ADMIN; send() does not. The socket receives nothing. It follows
	// the ifindex of `port`, which must outlive it.
	[[nodiscard]] static Result<PacketSocket> open(const nw_port &port);

	// Never blocks. Returns false if the kernel refuses the frame.
	[[nodiscard]] bool send(std::span<const std::uint8_t> frame) const;

private:
	Fd socket_;
	const nw_port *port_ = nullptr;
	std::size_t skipped_bytes_ = 0; // A layer-3 port takes no Ethernet header.
};

} // namespace neuwerk::dataplane
