// Addresses as people write them. What serves IPv4 alone reads with parse_ipv4 and its like.
#pragma once

#include "base/result.h"
#include "base/ip.h"

#include <cstdint>
#include <string>
#include <string_view>
#include <optional>
#include <span>

struct sockaddr;

namespace neuwerk {

// Four decimal numbers without leading zeros ("010" is octal to some, decimal to others).
[[nodiscard]] Result<Address> parse_ipv4(std::string_view text);
[[nodiscard]] Result<Address> parse_address(std::string_view text);
[[nodiscard]] std::string format_address(const Address &address); // as inet_ntop(3) does

// "10.0.0.0/8"; an address without a length is a /32. Host bits must be zero: a typing error shows.
[[nodiscard]] Result<Network> parse_ipv4_network(std::string_view text);
[[nodiscard]] Result<Network> parse_network(std::string_view text); // that, or "2001:db8::/32"
// Of either family, with the host bits as they are written: `address` need not be the first one.
[[nodiscard]] Result<Network> parse_address_and_length(std::string_view text);
[[nodiscard]] std::string format_network(const Network &network);
[[nodiscard]] bool are_ipv4(std::span<const Network> networks);

[[nodiscard]] Result<Endpoint> parse_ipv4_endpoint(std::string_view text); // "127.0.0.1:8080"
[[nodiscard]] Result<Endpoint> parse_endpoint(std::string_view text);      // that, or "[::1]:8080"
[[nodiscard]] std::string format_endpoint(const Endpoint &endpoint);
[[nodiscard]] std::string with_port(std::string_view address, std::uint64_t port); // the same, from text

// nullopt: none, or one of a family that is not IP.
[[nodiscard]] std::optional<Address> address_of(const sockaddr *socket);

// Decimal digits only, the whole of `text`, at most `max`.
[[nodiscard]] Result<std::uint64_t> parse_number(std::string_view text, std::uint64_t max);

// "tcp", "udp", "icmp", "icmpv6" in any case, or a number from 0 to 255.
[[nodiscard]] Result<std::uint8_t> parse_protocol(std::string_view text);
[[nodiscard]] std::string format_protocol(std::uint8_t protocol);

} // namespace neuwerk
