// Defines value types for IPv4 and IPv6 addresses, networks and endpoints. address.h parses and formats them.
#pragma once

#include <array>
#include <compare>
#include <cstdint>
#include <cstdlib>

namespace neuwerk {

// Sixteen bytes in network order, IPv4 as ::ffff:a.b.c.d (RFC 4291 §2.5.5.2): what the pinned maps hold.
class Address {
public:
	using Bytes = std::array<std::uint8_t, 16>;

	constexpr Address() = default; // 0.0.0.0
	constexpr explicit Address(const Bytes &bytes) : bytes_(bytes) {}

	[[nodiscard]] constexpr const Bytes &bytes() const
	{
		return bytes_;
	}
	[[nodiscard]] constexpr bool is_ipv4() const
	{
		return word(0) == 0 && word(1) == 0 && word(2) == 0xffff;
	}
	[[nodiscard]] constexpr std::uint8_t bit_count() const
	{
		return is_ipv4() ? 32 : 128;
	}
	// The result is in host byte order. IPv4-only code must reject IPv6 addresses on input, so that a
	// part of one is never used as an IPv4 address.
	[[nodiscard]] constexpr std::uint32_t to_ipv4() const
	{
		if (!is_ipv4())
			std::abort();
		return word(3);
	}

	[[nodiscard]] bool is_unspecified() const; // 0.0.0.0 or ::
	[[nodiscard]] bool is_loopback() const;
	[[nodiscard]] bool is_link_local() const;
	[[nodiscard]] bool is_private() const; // RFC 1918, RFC 4193

	auto operator<=>(const Address &) const = default;

private:
	[[nodiscard]] constexpr std::uint32_t word(std::size_t index) const
	{
		const std::uint8_t *at = &bytes_[4 * index];
		return std::uint32_t{at[0]} << 24 | std::uint32_t{at[1]} << 16 | std::uint32_t{at[2]} << 8 |
		       at[3];
	}

	Bytes bytes_{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff};
};

// From host byte order: ipv4(0x0a000001) is 10.0.0.1.
[[nodiscard]] constexpr Address ipv4(std::uint32_t value)
{
	Address::Bytes bytes = Address().bytes();
	for (std::size_t i = 0; i < 4; i++)
		bytes[15 - i] = static_cast<std::uint8_t>(value >> (8 * i));
	return Address(bytes);
}

inline constexpr Address ipv4_loopback = ipv4(0x7f000001);

struct Network {
	Address address;         // host bits are zero
	std::uint8_t length = 0; // up to address.bit_count()

	// Returns the network of this prefix length that contains `member`.
	[[nodiscard]] static Network around(const Address &member, std::uint8_t length);
	// Returns false for the other IP version, so ::/0 contains no IPv4 address.
	[[nodiscard]] bool contains(const Address &other) const;

	bool operator==(const Network &) const = default;
};

struct Endpoint {
	Address address;
	std::uint16_t port = 0;

	bool operator==(const Endpoint &) const = default;
};

} // namespace neuwerk
