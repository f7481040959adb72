// Writes a clause for each rule that can decide on a request or a certificate, in the order of evaluation.
#include "policy/access/inspection_words.h"

#include "base/crypto/crypto.h"
#include "base/text.h"
#include "policy/dns/checks.h"
#include "policy/injection.h"

#include <algorithm>
#include <set>

namespace neuwerk::access_review {

namespace {

using Clauses = std::vector<std::string>;

std::string joined_by(std::string_view separator, const Clauses &clauses)
{
	std::string out;
	for (const std::string &clause : clauses)
		out += text(out.empty() ? "" : separator, clause);
	return out;
}

// Adds nothing for an empty list. The order of the values has no meaning.
void add_choice(Clauses &clauses, std::string_view prefix, Clauses values)
{
	std::ranges::sort(values);
	if (!values.empty())
		clauses.push_back(text(prefix, joined_by(" or ", values)));
}

void add_values(Clauses &clauses, std::string_view noun, const Clauses &present,
		const std::vector<model::NamedValues> &exact, const std::vector<model::NamedRegex> &patterns)
{
	for (const std::string &name : present)
		clauses.push_back(text("with the ", noun, ' ', name));
	for (const auto &[name, values] : exact)
		add_choice(clauses, text("with the ", noun, ' ', name, " set to "), values);
	for (const auto &[name, regex] : patterns)
		clauses.push_back(text("with the ", noun, ' ', name, " matching ", regex));
}

void add_headers(Clauses &clauses, std::string_view noun, const model::HttpHeaders &headers)
{
	add_values(clauses, noun, headers.require_present, headers.exact, headers.regex);
	add_choice(clauses, text("without the ", noun, ' '), headers.deny_present);
}

void add_path(Clauses &clauses, const model::HttpPath &path)
{
	if (std::ranges::count(path.prefix, "/") != 0)
		return;
	Clauses paths;
	add_choice(paths, "", path.exact);
	add_choice(paths, "paths that start with ", path.prefix);
	if (path.regex)
		paths.push_back("paths matching " + *path.regex);
	add_choice(clauses, "for ", std::move(paths));
}

// It is empty if the rule matches every request. A connection with a name has already met `host`.
std::string request_words(const model::Http &http, bool has_name)
{
	const model::HttpRequest request = http.request.value_or(model::HttpRequest());
	Clauses methods, conditions;
	add_choice(methods, "", request.methods);
	if (request.host && !has_name) {
		Clauses hosts = request.host->exact;
		if (request.host->regex)
			hosts.push_back("hosts matching " + *request.host->regex);
		add_choice(conditions, "to ", std::move(hosts));
	}
	if (request.path)
		add_path(conditions, *request.path);
	if (const auto &query = request.query)
		add_values(conditions, "parameter", query->keys_present, query->key_values_exact,
			   query->key_values_regex);
	if (request.headers)
		add_headers(conditions, "header", *request.headers);
	if (http.response && http.response->headers)
		add_headers(conditions, "response header", *http.response->headers);
	if (methods.empty() && conditions.empty())
		return {};
	return text(methods.empty() ? "" : methods.front() + ' ', "requests", conditions.empty() ? "" : " ",
		    joined_by(", ", conditions));
}

void add_name_match(Clauses &clauses, std::string_view noun, const std::optional<model::NameMatch> &match)
{
	if (!match)
		return;
	add_choice(clauses, text("with the ", noun, ' '), match->exact);
	if (match->regex)
		clauses.push_back(text("with a ", noun, " matching ", *match->regex));
}

std::string certificate_words(const model::Tls &tls)
{
	constexpr std::array hidden_words{"passes", "is denied", "is probed"}; // by model::Uninspectable
	constexpr std::size_t digest_bytes = 8;
	Clauses conditions;
	if (tls.server_dn)
		conditions.push_back("with the subject " + *tls.server_dn);
	add_name_match(conditions, "name", tls.server_san);
	add_name_match(conditions, "common name", tls.server_cn);
	add_choice(conditions, "with the fingerprint ", tls.fingerprint_sha256);
	if (!tls.trust_anchors_pem.empty())
		conditions.push_back("from the trust anchors with the digest " +
				     crypto::to_base64(crypto::sha256(joined_by("", tls.trust_anchors_pem)))
					     .substr(0, digest_bytes));
	return text("valid certificates ", joined_by(", ", conditions), " (a hidden one ",
		    hidden_words.at(static_cast<std::size_t>(tls.tls13_uninspectable)), ')');
}

const char *outcome_words(bool passes)
{
	return passes ? " are allowed" : " are denied";
}

void add_rules(Clauses &clauses, const names::PolicyView &view, const names::Attempt &attempt,
	       bool is_intercepted)
{
	auto [steps, passes_rest] = names::checks_of(view, attempt);
	const auto subject_of = [&](const names::Checks::Step &step) {
		return step.tls->mode == model::TlsMode::metadata
			       ? certificate_words(*step.tls)
			       : request_words(step.tls->http.value_or(model::Http()), !attempt.name.empty());
	};
	const auto last = std::ranges::find(steps, "", subject_of);
	if (last != steps.end())
		passes_rest = last->passes;
	steps.erase(last, steps.end());
	std::set<std::string> subjects; // A rule with the same conditions as an earlier one decides nothing.
	std::erase_if(steps, [&](const names::Checks::Step &step) {
		return !subjects.insert(subject_of(step)).second;
	});
	while (!steps.empty() && steps.back().passes == passes_rest &&
	       steps.back().tls->mode == model::TlsMode::intercept)
		steps.pop_back();
	for (const names::Checks::Step &step : steps)
		clauses.push_back(subject_of(step) + outcome_words(step.passes));
	if (is_intercepted || !steps.empty())
		clauses.push_back(text(steps.empty() ? "all " : "all other ",
				       is_intercepted ? "requests" : "connections",
				       outcome_words(passes_rest)));
}

std::string injection_words(const model::InjectionRule &rule)
{
	Clauses place;
	if (!std::ranges::equal(rule.headers, policy::credential_headers))
		add_choice(place, " in the header ", rule.headers);
	return text("the secret '", rule.secret, "' replaces the placeholder ", rule.placeholder,
		    joined_by("", place));
}

} // namespace

std::string inspection_words(const names::PolicyView &view, const names::Attempt &attempt,
			     const names::Prediction &prediction)
{
	if (!prediction.is_intercepted && !prediction.needs_certificate)
		return {};
	Clauses clauses;
	if (prediction.is_intercepted)
		clauses.emplace_back(names::is_tls(attempt) ? "TLS is decrypted"
							    : "the proxy reads each request");
	add_rules(clauses, view, attempt, prediction.is_intercepted);
	for (const model::InjectionRule &rule : view.policy.injections)
		if (std::ranges::count(prediction.injections, rule.id) != 0)
			clauses.push_back(injection_words(rule));
	return joined_by("; ", clauses);
}

} // namespace neuwerk::access_review
