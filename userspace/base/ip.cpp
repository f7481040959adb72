// Implements the address classes and prefix matching of ip.h.
#include "base/ip.h"

#include "base/networks.h"

#include <algorithm>

namespace neuwerk {

Network Network::around(const Address &member, std::uint8_t length)
{
	Address::Bytes bytes = member.bytes();
	int host_bits = member.bit_count() - length;
	for (auto byte = bytes.rbegin(); host_bits > 0; ++byte, host_bits -= 8)
		*byte &= static_cast<std::uint8_t>(0xff << std::min(host_bits, 8));
	return {Address(bytes), length};
}

bool Network::contains(const Address &other) const
{
	const AddressWords own(address), wanted(other);
	if (wanted.is_ipv4() != own.is_ipv4())
		return false;
	if (own.is_ipv4())
		return (wanted.low & ~(std::uint64_t{UINT32_MAX} >> std::min<int>(length, 32))) == own.low;
	return around(other, length).address == address;
}

bool Address::is_unspecified() const
{
	return *this == Address() || bytes_ == Bytes{};
}

bool Address::is_loopback() const
{
	return is_ipv4() ? word(3) >> 24 == 127 : (word(0) | word(1) | word(2)) == 0 && word(3) == 1;
}

bool Address::is_link_local() const
{
	return Network{ipv4(0xa9fe0000), 16}.contains(*this) ||
	       Network{Address(Bytes{0xfe, 0x80}), 10}.contains(*this);
}

bool Address::is_private() const
{
	constexpr Network networks[] = {{ipv4(0x0a000000), 8},
					{ipv4(0xac100000), 12},
					{ipv4(0xc0a80000), 16},
					{Address(Bytes{0xfc}), 7}};
	return std::ranges::any_of(networks, [this](const Network &each) { return each.contains(*this); });
}

} // namespace neuwerk
