// Transmits frames through the kernel where AF_XDP cannot: on a generic port, and above the size of a page.
#pragma once

#include "base/fd.h"
#include "base/result.h"

#include <cstdint>
#include <span>

namespace neuwerk::dataplane {

class PacketSocket {
public:
	PacketSocket() = default; // transmits nothing

	// Needs CAP_NET_RAW and CAP_NET_ADMIN; send() does not. The socket receives nothing.
	[[nodiscard]] static Result<PacketSocket> open(std::uint32_t ifindex);

	// Never blocks. Returns false if the kernel refuses the frame.
	[[nodiscard]] bool send(std::span<const std::uint8_t> frame) const;

private:
	Fd socket_;
	std::uint32_t ifindex_ = 0;
};

} // namespace neuwerk::dataplane
