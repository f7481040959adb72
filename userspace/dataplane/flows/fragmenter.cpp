// Writes the fragments of an IPv4 datagram.
#include "dataplane/flows/fragmenter.h"

#include "path/checksum.h"

#include <algorithm>
#include <cstring>

namespace neuwerk::dataplane {

namespace {

constexpr std::size_t headers_bytes = NW_ETHERNET_BYTES + NW_IPV4_MIN_BYTES;
constexpr std::uint16_t dont_fragment = 0x4000; // of fragment_be

} // namespace

bool may_be_split(const nw_wire_ipv4 &ip)
{
	return !(ip.fragment_be & NW_BE16(dont_fragment)) && ip.version_and_words == 0x45;
}

Pieces::Pieces(std::span<const std::uint8_t> whole, std::uint16_t piece_bytes) : whole_(whole)
{
	std::memcpy(&ip_, whole.data() + NW_ETHERNET_BYTES, sizeof(ip_));
	data_bytes_ = NW_HOST16(ip_.total_bytes_be) - std::size_t{NW_IPV4_MIN_BYTES};
	fragment_bytes_ = std::max(piece_bytes - NW_IPV4_MIN_BYTES, 8) / 8 * 8UL; // offsets count in 8 bytes
}

std::size_t Pieces::count() const
{
	return (data_bytes_ + fragment_bytes_ - 1) / fragment_bytes_;
}

std::size_t Pieces::frame_bytes(std::size_t number) const
{
	return headers_bytes + std::min(fragment_bytes_, data_bytes_ - number * fragment_bytes_);
}

void Pieces::write(std::size_t number, std::span<std::uint8_t> frame) const
{
	const std::size_t first = number * fragment_bytes_;
	nw_wire_ipv4 ip = ip_;
	ip.total_bytes_be = NW_BE16(static_cast<std::uint16_t>(frame.size() - NW_ETHERNET_BYTES));
	ip.fragment_be = NW_BE16(static_cast<std::uint16_t>(NW_HOST16(ip_.fragment_be) + first / 8));
	if (number + 1 < count())
		ip.fragment_be |= NW_BE16(NW_FRAGMENT_MORE);
	ip.checksum_be = 0;
	ip.checksum_be = nw_checksum_of(reinterpret_cast<const __u8 *>(&ip), sizeof(ip));
	std::memmove(frame.data(), whole_.data(), NW_ETHERNET_BYTES);
	std::memcpy(frame.data() + NW_ETHERNET_BYTES, &ip, sizeof(ip));
	std::memmove(frame.data() + headers_bytes, whole_.data() + headers_bytes + first,
		     frame.size() - headers_bytes);
}

} // namespace neuwerk::dataplane
