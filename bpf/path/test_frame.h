// SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
// Fills in the IPv4 header checksum of frames that tests write byte by byte.
#pragma once

#include "path/checksum.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <vector>

// Replaces a header checksum of 0000 by the correct one. Other checksums and non-IPv4 frames are unchanged.
inline void fill_ip_checksum(std::vector<std::uint8_t> &frame)
{
	constexpr std::size_t ip = NW_ETHERNET_BYTES, checksum = ip + 10;
	if (frame.size() < ip + NW_IPV4_MIN_BYTES || frame[12] != 0x08 || frame[13] != 0 || frame[checksum] ||
	    frame[checksum + 1])
		return;
	const std::size_t end = std::min(frame.size(), ip + (frame[ip] & 15) * std::size_t{4});
	const __be16 checksum_be = nw_checksum_of(&frame[ip], static_cast<__u32>(end - ip));
	std::memcpy(&frame[checksum], &checksum_be, sizeof(checksum_be));
}
