// Addresses of both families in the messages of rtnetlink.
#pragma once

#include "base/ip.h"

#include <libmnl/libmnl.h>
#include <sys/socket.h>

#include <cstring>
#include <span>

namespace neuwerk::dataplane {

inline std::uint8_t family_of(const Address &address)
{
	return address.is_ipv4() ? AF_INET : AF_INET6;
}

inline void put_address(nlmsghdr *header, std::uint16_t type, const Address &address)
{
	const auto bytes = std::span(address.bytes()).last(address.bit_count() / 8);
	mnl_attr_put(header, type, bytes.size(), bytes.data());
}

// Unspecified: there is none.
inline Address address_in(const nlattr *attribute)
{
	Address::Bytes bytes = Address().bytes();
	const std::size_t size = attribute ? mnl_attr_get_payload_len(attribute) : 0;
	if (size == 4 || size == bytes.size())
		std::memcpy(&bytes[bytes.size() - size], mnl_attr_get_payload(attribute), size);
	return Address(bytes);
}

// RTA_VIA holds a gateway of another family than its route: the family, then the address (RFC 8950).
inline Address address_in_via(const nlattr *via)
{
	Address::Bytes bytes{};
	if (mnl_attr_get_payload_len(via) != sizeof(sa_family_t) + bytes.size())
		return {};
	std::memcpy(bytes.data(), static_cast<const char *>(mnl_attr_get_payload(via)) + sizeof(sa_family_t),
		    bytes.size());
	return Address(bytes);
}

} // namespace neuwerk::dataplane
