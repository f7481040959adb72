// Parses queries and writes the proxy's own messages (RFC 1035 §4.1, RFC 6891, RFC 8914), without allocating.
// answer.h reads the records of upstreams.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace neuwerk::names {

inline constexpr std::size_t header_bytes = 12, opt_bytes = 11;
inline constexpr std::uint16_t plain_datagram_bytes = 512;  // without EDNS
inline constexpr std::uint16_t datagram_limit_bytes = 1232; // no fragments on any usual path
inline constexpr std::uint32_t own_ttl_s = 5;               // of denials and stale answers

namespace flag {
inline constexpr std::uint16_t response = 0x8000, opcode = 0x7800, truncated = 0x200,
			       recursion_desired = 0x100, recursion_available = 0x80, authentic = 0x20,
			       unchecked = 0x10, rcode = 0xf;
}

namespace type {
inline constexpr std::uint16_t a = 1, ns = 2, cname = 5, soa = 6, aaaa = 28, opt = 41, ds = 43, dnskey = 48,
			       ixfr = 251, axfr = 252;
}
inline constexpr std::uint16_t class_internet = 1, extended_error_option = 15;

enum class Rcode : std::uint8_t { ok, formerr, servfail, nxdomain, notimp, refused, badvers = 16 };

struct ExtendedError {
	enum Code : std::uint16_t {
		other = 0,
		stale = 3,
		not_ready = 14,
		blocked = 15,
		no_reachable_authority = 22
	};
	std::uint16_t code;
	std::string text;
};

struct Query {
	std::uint16_t id = 0, flags = 0, type = 0, klass = 0;
	std::string question; // as it was sent; empty: it cannot be read
	// The cache key: the question in lower case, and a byte for the bits DO and CD.
	std::string key;
	// In lower case, without a trailing dot. Bytes that are invalid in hostnames, and dots within a
	// label, are escaped as \DDD.
	std::string name;
	std::optional<std::uint16_t> edns_bytes; // the client's UDP payload size
	bool wants_dnssec = false;
	Rcode fault = Rcode::ok;
};
inline constexpr char key_variant_count = 4; // of the last byte

[[nodiscard]] inline std::uint16_t number_at(std::string_view bytes, std::size_t offset)
{
	return static_cast<std::uint16_t>(static_cast<std::uint8_t>(bytes[offset]) << 8 |
					  static_cast<std::uint8_t>(bytes[offset + 1]));
}
void set_number(std::string &bytes, std::size_t offset, std::uint32_t number);
void add_numbers(std::string &bytes, std::initializer_list<std::uint32_t> numbers); // 16 bits each

// The first question; empty: there is none, or its name is compressed.
[[nodiscard]] std::string_view question_of(std::string_view message);
void fold(std::string &question); // converts its name to lower case

void spell(std::string_view question, std::string &name); // as Query::name, from a name in wire format
// A query of the proxy itself. Its fault is set if the name cannot be encoded.
[[nodiscard]] Query own_query(std::string_view name, std::uint16_t type);

// Returns false if the message is not a query. It then gets no reply.
[[nodiscard]] bool read_query(std::string_view message, Query &query);

// Writes a reply without answer records. Clients may cache NXDOMAIN and NODATA for own_ttl_s.
void write_refusal(std::string &out, const Query &query, Rcode rcode, const ExtendedError *error = nullptr);
// Appends an OPT record to a reply if the query had one.
void add_edns(std::string &out, const Query &query, const ExtendedError *error, Rcode rcode = Rcode::ok);

// Writes a query for an upstream. `key` is a Query::key, and `question` has the letter case to send.
void write_query(std::string &out, std::uint16_t id, std::string_view question, std::string_view key);

} // namespace neuwerk::names
