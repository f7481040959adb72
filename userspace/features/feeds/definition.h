// Parses the definition of a feed, and stores it with its secrets encrypted.
#pragma once

#include "base/crypto/crypto.h"
#include "policy/sets/formats/feed_formats.h"

namespace neuwerk::feeds {

inline constexpr std::size_t name_limit_bytes = 40;
inline constexpr std::int64_t default_interval_s = 3600, longest_interval_s = 30 * 86'400LL;

struct Definition {
	std::string name;
	// Both may contain keys. A feed without a URL gets its content by upload.
	std::string url = {};
	std::vector<std::string> headers = {};
	std::string format = {}; // empty: it is recognised
	std::vector<std::string> selection = {};
	bool keeps_reserved = false, uses_url_hosts = false;
	std::int64_t interval_s = default_interval_s;
	std::string severity = {}; // empty: it is no threat feed
	bool includes_subdomains = false;

	// Reads the body of a request. The names threatfox, urlhaus and spamhaus_drop imply a severity.
	[[nodiscard]] static Result<Definition> of_request(std::string name, std::string_view json);
	// Returns this definition with the fields that the body of a request has.
	[[nodiscard]] Result<Definition> edited(std::string_view json) const;
	[[nodiscard]] static Result<Definition> of_record(std::string_view json,
							  const crypto::SealingKey &sealing);
	[[nodiscard]] std::string record(const crypto::SealingKey &sealing) const;

	[[nodiscard]] ReadOptions read_options(std::int64_t now_s) const;
	[[nodiscard]] std::string source() const; // the scheme and host of the URL, or "upload"
	// The publisher may block a client that asks more often, also after an error.
	[[nodiscard]] std::int64_t shortest_pause_s() const;
	// Whether the same download gives the same entries with both.
	[[nodiscard]] bool reads_like(const Definition &other) const;

	bool operator==(const Definition &) const = default;
};

[[nodiscard]] Result<> check_feed_name(std::string_view name);

} // namespace neuwerk::feeds
