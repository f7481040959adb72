// Searches the head of a request after the replacements, and its body while that passes.
#include "proxy/unreplaced.h"

#include "base/log.h"
#include "base/percent_encoding.h"
#include "base/text.h"
#include "policy/injection.h"
#include "proxy/injection.h"

#include <cstring>

namespace neuwerk::proxy {

namespace {

bool contains(std::string_view bytes, std::string_view placeholder)
{
	return !bytes.empty() &&
	       memmem(bytes.data(), bytes.size(), placeholder.data(), placeholder.size()) != nullptr;
}

std::string_view as_sent(const inspection::Header &field, const Admission &admission)
{
	const std::string *replacement = admission.replacement_of(field);
	return replacement ? *replacement : field.value;
}

} // namespace

std::vector<Place> places_of(std::string_view placeholder, const Head &request, const Admission &admission)
{
	std::vector<Place> places;
	for (const inspection::Header &header : request.fields.regular())
		if (const std::string_view value = as_sent(header, admission);
		    contains(value, placeholder) ||
		    contains(basic_credentials(value).value_or(""), placeholder))
			places.push_back({"header", lower(header.name)});
	const std::string_view target = as_sent({target_field, request.target}, admission);
	if (!contains(target, placeholder))
		return places;
	if (contains(target.substr(0, target.find('?')), placeholder))
		places.push_back({"path"});
	for (const auto &[name, value] : query_of(target))
		if (contains(value, placeholder))
			places.push_back({"query", std::string(name)});
	return places;
}

bool BodySearch::finds(std::string_view part)
{
	if (has_found_)
		return false;
	const std::size_t overlap = placeholder_.size() - 1;
	tail_.append(part.substr(0, overlap));
	has_found_ = contains(tail_, placeholder_) || contains(part, placeholder_);
	if (part.size() > overlap)
		tail_ = part.substr(part.size() - overlap);
	else if (tail_.size() > overlap)
		tail_.erase(0, tail_.size() - overlap);
	return has_found_;
}

void UnreplacedLog::watch(std::span<const model::InjectionRule *const> rules, Exchange &exchange,
			  const Admission &admission, bool has_tls, bool is_injected)
{
	const std::string &host = exchange.resource.authority.host;
	std::vector<std::pair<std::string, BodySearch>> searches;
	for (const model::InjectionRule *rule : rules) {
		for (const Place &place : places_of(rule->placeholder, exchange.request, admission))
			log(rule->id, host, is_injected ? place : Place{has_tls ? "trace" : "plain_http"});
		searches.emplace_back(rule->id, rule->placeholder);
	}
	exchange.on_request_body = [this, host,
				    searches = std::move(searches)](std::string_view part) mutable {
		for (auto &[rule, search] : searches)
			if (search.finds(part))
				log(rule, host, {"body"});
	};
}

// The client chooses the name, so it is cut and encoded.
void UnreplacedLog::log(const std::string &rule, const std::string &host, const Place &place)
{
	const std::string line = text(policy::unreplaced_code, " rule=", percent_encoded(rule),
				      " host=", percent_encoded(host), " place=", place.kind,
				      " name=", percent_encoded(place.name.substr(0, name_limit_bytes)));
	const std::scoped_lock lock(mutex_);
	if (lines_.size() == line_limit_count || !lines_.insert(line).second)
		return;
	log::warning(line);
	if (lines_.size() == line_limit_count)
		log::warning(
			text("after ", line_limit_count, " unreplaced placeholders, no more are logged"));
}

} // namespace neuwerk::proxy
