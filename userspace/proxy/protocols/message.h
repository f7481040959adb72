// Holds the head of an HTTP message of any version, and finds the host that a request names.
#pragma once

#include "base/ip.h"
#include "base/result.h"
#include "policy/inspection/http.h"

#include <vector>

namespace neuwerk::proxy {

[[nodiscard]] bool equal_ignoring_case(std::string_view left, std::string_view right);

// Header fields in their order. They own their bytes.
class Fields {
public:
	Fields() = default;
	Fields(Fields &&) = default;
	Fields &operator=(Fields &&) = default;

	// `name` and `value` must not lie in this object.
	void add(std::string_view name, std::string_view value);
	void remove(std::string_view name);
	void clear();

	[[nodiscard]] inspection::Headers all() const
	{
		return fields_;
	}
	[[nodiscard]] inspection::Headers regular() const; // without the pseudo-headers of HTTP/2
	[[nodiscard]] std::optional<std::string_view> find(std::string_view name) const; // the first
	[[nodiscard]] std::size_t count(std::string_view name) const;
	// Whether a field of this name has `token` in its comma-separated list.
	[[nodiscard]] bool lists(std::string_view name, std::string_view token) const;
	// As HTTP/2 counts it (RFC 9113 §6.5.2).
	[[nodiscard]] std::size_t size_bytes() const
	{
		return bytes_.size() + overhead_bytes * fields_.size();
	}

	static constexpr std::size_t overhead_bytes = 32;

private:
	std::vector<char> bytes_;
	std::vector<inspection::Header> fields_;
};

struct Head {
	std::string method, target; // of a request
	unsigned status = 0;        // of a response
	std::string reason;
	unsigned minor_version = 1; // of HTTP/1
	Fields fields;
};

// In the syntax of HTTP/1, with the empty line. A head with a status is a response.
[[nodiscard]] std::string serialized(const Head &head);

struct Authority {
	std::string host;               // in lower case, without a final dot and brackets; empty: none
	std::optional<Address> address; // if the host is one
	std::uint16_t port = 0;         // 0: none

	bool operator==(const Authority &) const = default;
};
[[nodiscard]] std::optional<Authority> parse_authority(std::string_view written);

// What a request asks for.
struct Resource {
	Authority authority;
	std::string target;          // the path and the query, or "*"; empty for CONNECT
	std::string url_scheme = {}; // in lower case; empty unless the target was an absolute URL
	std::string url_authority = {};
};
// Fails if the request names two different hosts, or if servers may disagree about the host that it names.
[[nodiscard]] Result<Resource> resource_of(const Head &request);

} // namespace neuwerk::proxy
