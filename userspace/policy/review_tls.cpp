// Warns of TLS and HTTP rules that are valid, but allow more or less than their author expects.
#include "policy/review.h"

#include "base/text.h"
#include "policy/hosts/hosts.h"
#include "policy/hosts/syntax/url.h"
#include "policy/model/rule_traits.h"
#include "path/packet.h"
#include "policy/document/document.h"
#include "policy/grant_sets.h"

#include <algorithm>
#include <array>
#include <cctype>

namespace neuwerk::policy {

namespace {

constexpr std::uint16_t quic_port = 443;

void review_exact_names(Reading &reading, const Path &path, const std::vector<std::string> &names)
{
	const auto odd = std::ranges::find_if(names, [](const std::string &name) {
		return name.starts_with('.') || std::ranges::any_of(name, [](unsigned char letter) {
			       return letter == '*' || letter == '/' || letter == ':' || letter > 0x7f;
		       });
	});
	if (odd != names.end())
		reading.warn(path,
			     text(quoted(*odd), " is compared letter by letter, so no client will match it: "
						"for wildcards and international names, use match.hosts"));
}

// RFC 9110, RFC 5789, RFC 3253, RFC 4918, RFC 4791, RFC 5323, and the methods of caches.
constexpr std::array known_methods{"GET",     "HEAD",       "POST",     "PUT",        "DELETE", "CONNECT",
				   "OPTIONS", "TRACE",      "PATCH",    "QUERY",      "REPORT", "CHECKOUT",
				   "MERGE",   "MKACTIVITY", "PROPFIND", "PROPPATCH",  "MKCOL",  "COPY",
				   "MOVE",    "LOCK",       "UNLOCK",   "MKCALENDAR", "SEARCH", "PURGE"};

// Returns why no request has this path, or the empty string.
std::string_view problem_of_path(std::string_view path)
{
	if (!path.starts_with('/') || path.contains('?'))
		return "matches no path: a path begins with / and ends before the query";
	if (path.ends_with('*'))
		return "has no wildcard: use prefix, without the *";
	if (path.contains('*'))
		return "has no wildcard, so the * matches only itself: use a regex such as "
		       "'^/repos/[^/]+/hooks/'";
	if (path.contains('%'))
		return "is compared with the decoded path: write the character itself in place of %XX";
	return "";
}

std::string_view problem_of_path_regex(std::string_view regex)
{
	regex.remove_prefix(regex.starts_with("(?i)") ? 4 : 0);
	const auto has = [&](std::string_view part) { return regex.contains(part); };
	const std::size_t first = regex.find_first_not_of("^(");
	const bool lacks_slash = regex.starts_with('^') && first != std::string_view::npos &&
				 std::isalnum(static_cast<unsigned char>(regex[first])) != 0;
	if (has("://") || has(R"(:\/\/)") || lacks_slash)
		return "sees only the path, such as /admin in https://example.com/admin: put the host in "
		       "match.hosts";
	if ((has(R"(\?)") || has("[?]") || has("[?&]")) && !has(")?$") && !has("|$)") && !has("($|"))
		return "sees no query, such as ?v=1 in /watch?v=1: use request.query";
	return "";
}

void review_headers(Reading &reading, const Path &message, const std::optional<model::HttpHeaders> &headers)
{
	if (!headers)
		return;
	for (const auto &[name, values] : headers->exact)
		if (name == "content-type" && std::ranges::none_of(values, [](const std::string &value) {
			    return value.contains(';');
		    }))
			reading.warn({message, "headers"}, text(quoted(values.front()), " does not match ",
								quoted(values.front() + "; charset=utf-8"),
								": use a regex such as '^text/html(;|$)'"));
	const auto check = [&](const std::string &name) {
		if (!hosts::is_http_token(name))
			reading.warn(
				{message, "headers"},
				text(quoted(name), " matches no header: a name has no spaces or colons"));
	};
	std::ranges::for_each(headers->require_present, check);
	std::ranges::for_each(headers->deny_present, check);
	std::ranges::for_each(headers->exact, check, &model::NamedValues::name);
	std::ranges::for_each(headers->regex, check, &model::NamedRegex::name);
}

void review_request(Reading &reading, const Path &path, const model::HttpRequest &request)
{
	if (request.host)
		review_exact_names(reading, {path, "host"}, request.host->exact);
	for (const std::string &method : request.methods)
		if (std::ranges::count(known_methods, method) == 0)
			reading.warn({path, "methods"},
				     text(quoted(method), " is not a standard HTTP method: list each one by "
							  "itself, as in [GET, POST]"));
	review_headers(reading, path, request.headers);
	if (!request.path)
		return;
	const std::string regex = request.path->regex.value_or("");
	if (const std::string_view problem = problem_of_path_regex(regex); !problem.empty())
		reading.warn({path, "path"}, text(quoted(regex), ' ', problem));
	for (const std::vector<std::string> *list : {&request.path->exact, &request.path->prefix})
		for (const std::string &each : *list)
			if (const std::string_view problem = problem_of_path(each); !problem.empty())
				return reading.warn({path, "path"}, text(quoted(each), ' ', problem));
}

void review_certificate_rule(Reading &reading, const Path &path, const model::Rule &rule)
{
	const model::Uninspectable if_hidden = rule.match.tls->tls13_uninspectable;
	if (if_hidden == model::Uninspectable::probe)
		return;
	const bool passes = if_hidden == model::Uninspectable::allow && rule.action == model::Action::allow;
	reading.warn(path, text("nearly all clients use TLS 1.3, which hides the certificate, and this rule ",
				passes ? "allows" : "denies",
				" such connections unchecked: set tls13_uninspectable: probe"));
}

bool matches_quic(const model::Match &match)
{
	return !match.tls && covers_port(match, quic_port) && match.icmp_types.empty() &&
	       match.icmp_codes.empty() &&
	       (match.protocol.value_or(NW_PROTOCOL_UDP) == NW_PROTOCOL_UDP ||
		std::ranges::count(match.more_protocols, NW_PROTOCOL_UDP) != 0);
}

bool restricts_https(const model::Rule &rule)
{
	return has_tls(rule) && !has_guards(rule) && covers_port(rule.match, quic_port) &&
	       (rule.action == model::Action::deny || intercepts(rule));
}

// A rule without `hosts` may restrict any name. Only the first entries of a long list are compared.
bool shares_hosts(const model::Rule &rule, const model::Rule &restricting)
{
	constexpr std::size_t compared_limit_count = 32;
	const std::span<const std::string> names =
		restricting.match.hosts.empty() && restricting.match.tls->sni
			? restricting.match.tls->sni->exact
			: restricting.match.hosts;
	const bool allows = rule.action == model::Action::allow;
	if (names.empty())
		return allows && !rule.match.hosts.empty() && has_any_destination(restricting.match);
	const auto overlap = [&](const std::string &entry, const std::string &name) {
		return entry == name || hosts::covers(entry, name) || (allows && hosts::covers(name, entry));
	};
	return std::ranges::find_first_of(rule.match.hosts,
					  names.first(std::min(names.size(), compared_limit_count)),
					  overlap) != rule.match.hosts.end();
}

// Returns what lets QUIC reach the servers of a TLS rule, or the empty string.
std::string quic_opening(const model::SourceGroup &group, const model::Rule &restricting,
			 model::Action default_policy)
{
	for (const std::size_t index : by_priority(group.rules)) {
		const model::Rule &rule = group.rules[index];
		if (only_reports(group, rule))
			continue;
		if (matches_quic(rule.match) && (shares_hosts(rule, restricting) ||
						 (!has_names(rule.match) && has_any_destination(rule.match))))
			return rule.action == model::Action::allow ? text("rule ", quoted(rule.id)) : "";
	}
	return group.default_action.value_or(default_policy) == model::Action::allow ? "the default" : "";
}

} // namespace

void review_tls_rule(Reading &reading, const Path &match, const model::Rule &rule)
{
	const model::Tls &tls = *rule.match.tls;
	const Path path(match, "tls");
	if (tls.sni)
		review_exact_names(reading, {path, "sni"}, tls.sni->exact);
	const Path http(path, "http");
	if (tls.http && tls.http->request)
		review_request(reading, {http, "request"}, *tls.http->request);
	if (tls.http && tls.http->response)
		review_headers(reading, {http, "response"}, tls.http->response->headers);
	if (model::needs_certificate(tls))
		review_certificate_rule(reading, path, rule);
}

void review_quic(Reading &reading, const Path &path, const model::SourceGroup &group,
		 model::Action default_policy)
{
	const auto restricting = std::ranges::find_if(group.rules, restricts_https);
	if (restricting == group.rules.end())
		return;
	if (const std::string opening = quic_opening(group, *restricting, default_policy); !opening.empty())
		reading.warn(path,
			     text(opening, " allows UDP port 443, so clients can use QUIC to bypass rule ",
				  quoted(restricting->id), ": deny that port, and they fall back to TCP"));
}

} // namespace neuwerk::policy
