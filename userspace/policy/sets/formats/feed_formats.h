// Reads a list of addresses and hostnames in the format of its publisher.
#pragma once

#include "base/ip.h"
#include "base/result.h"

#include <array>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace neuwerk::feeds {

inline constexpr std::size_t feed_limit_bytes = std::size_t{64} << 20; // of all pages
inline constexpr std::size_t entry_limit_count = 2'500'000;
inline constexpr std::size_t example_limit_count = 20;

enum class Format {
	plain,
	hosts,
	adguard,
	rpz,
	csv,
	spamhaus,
	abuse_ch,
	taxii,
	aws,
	google,
	azure,
	github,
	microsoft365,
	dnsmasq,
	json
};
inline constexpr std::array<std::string_view, 15> format_names{
	"plain", "hosts",  "adguard", "rpz",    "csv",          "spamhaus", "abuse-ch", "taxii",
	"aws",   "google", "azure",   "github", "microsoft365", "dnsmasq",  "json"};

[[nodiscard]] constexpr std::string_view name_of(Format format)
{
	return format_names.at(static_cast<std::size_t>(format));
}

struct Ports {
	std::vector<std::uint16_t> tcp, udp; // If both are empty, an entry covers all traffic.

	auto operator<=>(const Ports &) const = default;
};

struct Entry {
	static constexpr std::int64_t never = INT64_MAX;

	std::variant<Network, std::string> target; // A string has the syntax of match.hosts.
	std::int64_t expires_s = never;            // Unix time
	std::uint32_t position = 0;                // the line, or the number of the JSON record, from 1
	std::uint32_t ports = 0;                   // an index into Feed::ports
	// The target is not listed. The most specific entry decides, and among equal ones the exception.
	bool is_exception = false;
	bool is_from_url = false; // The list names one URL, and its host may also serve harmless ones.
	std::optional<std::uint8_t> confidence = {}; // in percent
};

// Counts the parts of a list that gave no entry, and describes the first of them.
struct Omissions {
	struct Example {
		std::uint32_t position;
		std::string what;
	};
	std::size_t count = 0;
	std::vector<Example> examples;
};

struct Feed {
	Format format = Format::plain;
	std::vector<Entry> entries; // sorted, networks first, without repetitions
	std::vector<Ports> ports{1};
	Omissions skipped;  // invalid or unsupported
	Omissions reserved; // private, loopback, multicast and similar networks
	Omissions ignored;  // repeated, overruled, or not meant as a destination
	std::vector<std::string> warnings;
	std::optional<std::int64_t> published_s;
};

struct ReadOptions {
	std::optional<Format> format = {};       // It is recognised by default.
	std::vector<std::string> selection = {}; // KEY=VALUE. Every key must have one of its values.
	bool keeps_reserved = false;
	std::int64_t now_s = 0;
	bool includes_subdomains = false; // `name` and `*.name` both mean `.name`.
};

// Only TAXII has more than one page. Fails with invalid_argument if the pages are no whole and plausible
// list.
[[nodiscard]] Result<Feed> read_feed(std::span<const std::string_view> pages, const ReadOptions &options);

} // namespace neuwerk::feeds
