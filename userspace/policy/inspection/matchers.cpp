// Compiles the patterns of a rule, and applies its selectors.
#include "policy/inspection/matchers.h"

#include "base/spelling.h"
#include "base/utf8.h"

#include <algorithm>

namespace neuwerk::inspection {

namespace {

using policy::Case;

bool contains(const std::vector<std::string> &list, std::string_view value)
{
	return std::ranges::find(list, value) != list.end();
}

bool equals_in_any_case(std::string_view a, std::string_view b)
{
	const auto folded = [](char letter) {
		return letter >= 'A' && letter <= 'Z' ? letter - 'A' + 'a' : letter;
	};
	return std::ranges::equal(a, b, {}, folded, folded);
}

// RE2's `.` matches no invalid byte, so one such byte would take a request past a deny rule.
std::string valid_utf8(std::string_view text)
{
	std::string valid;
	while (!text.empty()) {
		const std::size_t size = first_character(text).bytes;
		valid += size == 0 ? "\uFFFD" : text.substr(0, size);
		text.remove_prefix(std::max<std::size_t>(size, 1));
	}
	return valid;
}

struct Parameter {
	std::string name, value;
};

std::string form_decoded(std::string_view text)
{
	std::string spaced(text);
	std::ranges::replace(spaced, '+', ' ');
	return percent_decoded(spaced);
}

std::vector<Parameter> parameters_of(std::string_view target)
{
	std::vector<Parameter> parameters;
	for (std::size_t at = target.find('?'); at != std::string_view::npos;) {
		const std::size_t next = target.find('&', at + 1);
		const std::string_view pair = target.substr(at + 1, next - at - 1);
		const std::size_t equals = std::min(pair.find('='), pair.size());
		parameters.push_back({form_decoded(pair.substr(0, equals)),
				      form_decoded(pair.substr(std::min(equals + 1, pair.size())))});
		at = next;
	}
	return parameters;
}

bool has_name(const Header &header, std::string_view name)
{
	if (header.name.starts_with(':')) // Of HTTP/2's pseudo-headers, only this one is a header in HTTP/1.
		return header.name == ":authority" && equals_in_any_case(name, "host");
	return equals_in_any_case(header.name, name);
}

bool has_name(const Parameter &parameter, std::string_view name)
{
	return parameter.name == name;
}

// Returns whether some field of this name is accepted, and with `is_strict` all of them.
bool accepts_field(const auto &fields, std::string_view name, bool is_strict, const auto &accepts)
{
	bool is_accepted = false;
	for (const auto &field : fields) {
		if (!has_name(field, name))
			continue;
		if (accepts(field.value))
			is_accepted = true;
		else if (is_strict)
			return false;
	}
	return is_accepted;
}

bool has_field(const auto &fields, std::string_view name)
{
	return accepts_field(fields, name, false, [](std::string_view) { return true; });
}

bool has_fields(const auto &fields, const std::vector<std::string> &names)
{
	return std::ranges::all_of(names, [&](const std::string &name) { return has_field(fields, name); });
}

// HTTP/2 passes blanks around a value, and may have a field for each cookie (RFC 9113 §8.2.3). Servers remove
// the blanks and join the cookies.
bool accepts_header(Headers headers, std::string_view name, bool is_strict, const auto &accepts)
{
	const auto accepts_trimmed = [&](std::string_view value) { return accepts(trimmed(value)); };
	if (!equals_in_any_case(name, "cookie") || !has_field(headers, name))
		return accepts_field(headers, name, is_strict, accepts_trimmed);
	std::string joined;
	for (const Header &header : headers)
		if (has_name(header, name))
			joined.append(joined.empty() ? "" : "; ").append(trimmed(header.value));
	return accepts(joined) || (!is_strict && accepts_field(headers, name, false, accepts_trimmed));
}

bool has_values(const std::vector<Parameter> &parameters, const std::vector<model::NamedValues> &wanted,
		bool is_strict)
{
	return std::ranges::all_of(wanted, [&](const model::NamedValues &each) {
		return accepts_field(parameters, each.name, is_strict,
				     [&](std::string_view value) { return contains(each.values, value); });
	});
}

} // namespace

Matchers::Matchers(const Indirect<model::Tls> &tls) : tls_(tls)
{
	const auto add = [&](const auto &selector, Case letters) {
		if (selector && selector->regex)
			patterns_.try_emplace(&*selector->regex, *selector->regex, letters);
	};
	const auto add_all = [&](const std::vector<model::NamedRegex> &list) {
		for (const model::NamedRegex &each : list)
			patterns_.try_emplace(&each.regex, each.regex, Case::sensitive);
	};
	for (const auto *name : {&tls_->sni, &tls_->server_san, &tls_->server_cn})
		add(*name, Case::insensitive);
	if (!tls_->http)
		return;
	if (const auto &request = tls_->http->request) {
		add(request->host, Case::insensitive);
		add(request->path, Case::sensitive);
		if (request->query)
			add_all(request->query->key_values_regex);
		if (request->headers)
			add_all(request->headers->regex);
	}
	if (has_response())
		add_all(tls_->http->response->headers->regex);
}

bool Matchers::finds(const std::string &regex, std::string_view text) const
{
	const policy::Pattern &pattern = patterns_.at(&regex);
	const bool is_ascii = std::ranges::all_of(text, [](unsigned char byte) { return byte < 0x80; });
	return is_ascii ? pattern.is_found_in(text) : pattern.is_found_in(valid_utf8(text));
}

bool Matchers::matches_name(const model::NameMatch &match, std::string_view name) const
{
	return !name.empty() && (match.exact.empty() || contains(match.exact, name)) &&
	       (!match.regex || finds(*match.regex, name));
}

bool Matchers::matches_server_name(std::string_view name) const
{
	return !tls_->sni || matches_name(*tls_->sni, name);
}

bool Matchers::matches_certificate(const ServerCertificate &certificate) const
{
	const auto has = [&](const std::optional<model::NameMatch> &match,
			     const std::vector<std::string> &names) {
		return !match || std::ranges::any_of(names, [&](const std::string &name) {
			return matches_name(*match, name);
		});
	};
	return (!tls_->server_dn || *tls_->server_dn == certificate.subject) &&
	       has(tls_->server_san, certificate.dns_names) &&
	       has(tls_->server_cn, certificate.common_names) &&
	       (tls_->fingerprint_sha256.empty() ||
		contains(tls_->fingerprint_sha256, certificate.fingerprint_sha256));
}

bool Matchers::matches_host(std::string_view host) const
{
	if (!tls_->http || !tls_->http->request || !tls_->http->request->host)
		return true;
	const model::HttpHost &wanted = *tls_->http->request->host;
	return contains(wanted.exact, host) || (wanted.regex && finds(*wanted.regex, host));
}

bool Matchers::matches_query(const model::HttpQuery &query, std::string_view target, bool is_strict) const
{
	const std::vector<Parameter> parameters = parameters_of(target);
	return has_fields(parameters, query.keys_present) &&
	       has_values(parameters, query.key_values_exact, is_strict) &&
	       std::ranges::all_of(query.key_values_regex, [&](const model::NamedRegex &each) {
		       return accepts_field(parameters, each.name, is_strict,
					    [&](std::string_view value) { return finds(each.regex, value); });
	       });
}

bool Matchers::matches_headers(const model::HttpHeaders &wanted, Headers headers, bool is_strict) const
{
	const auto has_value = [&](const model::NamedValues &each) {
		return accepts_header(headers, each.name, is_strict,
				      [&](std::string_view value) { return contains(each.values, value); });
	};
	return has_fields(headers, wanted.require_present) &&
	       std::ranges::none_of(wanted.deny_present,
				    [&](const std::string &name) { return has_field(headers, name); }) &&
	       std::ranges::all_of(wanted.exact, has_value) &&
	       std::ranges::all_of(wanted.regex, [&](const model::NamedRegex &each) {
		       return accepts_header(headers, each.name, is_strict, [&](std::string_view value) {
			       return finds(each.regex, value);
		       });
	       });
}

bool Matchers::matches_request(const Request &request, bool is_strict) const
{
	if (!tls_->http || !tls_->http->request)
		return true;
	const model::HttpRequest &wanted = *tls_->http->request;
	// Some servers accept `post`, so a method matches in any letter case.
	const auto is_method = [&](const std::string &method) {
		return equals_in_any_case(method, request.method);
	};
	return (wanted.methods.empty() || std::ranges::any_of(wanted.methods, is_method)) &&
	       matches_host(request.host) &&
	       (!wanted.query || matches_query(*wanted.query, request.target, is_strict)) &&
	       (!wanted.headers || matches_headers(*wanted.headers, request.headers, is_strict));
}

bool Matchers::has_query() const
{
	return tls_->http && tls_->http->request && tls_->http->request->query;
}

bool Matchers::has_path() const
{
	return tls_->http && tls_->http->request && tls_->http->request->path;
}

bool Matchers::matches_path(std::string_view decoded) const
{
	const model::HttpPath &wanted = *tls_->http->request->path;
	// A rule may spell its path as it appears in a URL.
	const auto equals = [&](const std::string &path) {
		return !path.contains('%') ? decoded == path : decoded == percent_decoded(path);
	};
	const auto begins = [&](const std::string &path) {
		return !path.contains('%') ? decoded.starts_with(path)
					   : decoded.starts_with(percent_decoded(path));
	};
	return std::ranges::any_of(wanted.exact, equals) || std::ranges::any_of(wanted.prefix, begins) ||
	       (wanted.regex && finds(*wanted.regex, decoded));
}

bool Matchers::has_response() const
{
	return tls_->http && tls_->http->response && tls_->http->response->headers;
}

bool Matchers::matches_response(Headers headers, bool is_strict) const
{
	return matches_headers(*tls_->http->response->headers, headers, is_strict);
}

} // namespace neuwerk::inspection
