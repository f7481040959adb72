// Defines the lines and the head of a feed's list. The list has the name of the feed.
#pragma once

#include "policy/sets/lists/lists.h"

#include <cstdint>
#include <optional>
#include <span>

namespace neuwerk::sets {

inline constexpr std::size_t feed_limit_count = 128;
inline constexpr std::size_t port_list_limit_count = 16; // that one feed can tell apart in a rule
inline constexpr std::size_t pattern_limit_count = 1000; // of one feed
// While a list with this name exists, threat intelligence is disabled. No feed can have the name.
inline constexpr std::string_view threats_off_list = "!threats-off";

struct FeedLine {
	std::string_view target;     // a network in CIDR notation, or an entry of match.hosts
	std::string_view ports = {}; // as ports_text() writes them
	std::int64_t expires_s = INT64_MAX;
	std::optional<std::uint8_t> confidence = {};
	bool is_exception = false;  // Only a hostname can be one.
	bool is_alert_only = false; // Rules ignore it.

	[[nodiscard]] static FeedLine parse(std::string_view line); // It ignores unknown fields.
	void append_to(std::string &out) const;                     // with a line feed

	[[nodiscard]] bool is_network() const;
	[[nodiscard]] bool is_pattern() const; // a hostname with a wildcard that is not a leading `*.`
};

// "80,443/53" is TCP 80 and 443, and UDP 53. The empty text stands for all traffic.
[[nodiscard]] std::string ports_text(std::span<const std::uint16_t> tcp, std::span<const std::uint16_t> udp);
[[nodiscard]] std::array<std::vector<std::uint16_t>, 2> parse_ports(std::string_view ports);

struct FeedHead {
	std::uint64_t version = 0; // counts the changes of the entries
	std::int64_t updated_ms = 0;
	std::string source = {};   // for people, without a secret
	std::string severity = {}; // empty: it is no threat feed
	// Entries with one of these port lists get an address set of their own. All others with ports share
	// one, which has `other_ports`.
	std::vector<std::string> ports = {};
	std::string other_ports = {};
	std::vector<std::string> stored_parts =
		{}; // for each bucket, as features/feeds/content_store.h defines it

	[[nodiscard]] static FeedHead parse(std::string_view json); // What it cannot read keeps its default.
	[[nodiscard]] std::string json() const;
};

} // namespace neuwerk::sets
