// Matches the selectors of one rule against a name, a certificate or an HTTP message.
#pragma once

#include "policy/inspection/certificate.h"
#include "policy/inspection/http.h"
#include "policy/model/policy.h"
#include "policy/regex/regex.h"

#include <map>

namespace neuwerk::inspection {

// Decodes %XX. An invalid escape stays as it is.
[[nodiscard]] std::string percent_decoded(std::string_view text);

// A rule's match.tls with its patterns compiled.
class Matchers {
public:
	explicit Matchers(const Indirect<model::Tls> &tls);

	[[nodiscard]] const model::Tls &tls() const
	{
		return *tls_;
	}
	[[nodiscard]] bool matches_server_name(std::string_view name) const; // empty: the client sent none
	[[nodiscard]] bool matches_certificate(const ServerCertificate &certificate) const;
	[[nodiscard]] bool matches_host(std::string_view host) const;
	// Covers all selectors of the request but the path. With `is_strict`, a parameter or header that
	// occurs several times must match each time, because the server may use any of the values.
	[[nodiscard]] bool matches_request(const Request &request, bool is_strict) const;
	[[nodiscard]] bool has_query() const;
	[[nodiscard]] bool has_path() const;
	[[nodiscard]] bool matches_path(std::string_view decoded) const;
	[[nodiscard]] bool has_response() const;
	[[nodiscard]] bool matches_response(Headers headers, bool is_strict) const;

private:
	[[nodiscard]] bool finds(const std::string &regex, std::string_view text) const;
	[[nodiscard]] bool matches_name(const model::NameMatch &match, std::string_view name) const;
	[[nodiscard]] bool matches_query(const model::HttpQuery &query, std::string_view target,
					 bool is_strict) const;
	[[nodiscard]] bool matches_headers(const model::HttpHeaders &wanted, Headers headers,
					   bool is_strict) const;

	Indirect<model::Tls> tls_;
	std::map<const std::string *, policy::Pattern> patterns_; // by their place in tls_
};

} // namespace neuwerk::inspection
