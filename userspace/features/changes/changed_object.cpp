// Finds an object through the read routes of the API, and compares its settings.
#include "features/changes/changed_object.h"

#include "api/handling/handling.h"
#include "base/json_fields.h"
#include "base/text.h"

namespace neuwerk::daemon {

namespace {

namespace json = boost::json;

constexpr std::size_t shown_value_limit_bytes = 120;

// The route `read` lists the objects of the routes at `write`, or shows their only object.
struct Source {
	std::string_view write, read;
	std::string_view id_field = {}; // It equals the last parameter of the path. Empty: there is no list.
};

// clang-format off
constexpr auto sources = std::to_array<Source>({
	{"service-accounts/{id}", "service-accounts", "id"},
	{"feeds/{name}", "feeds", "name"},
	{"auth/sessions/{id}", "auth/sessions", "id"},
	{"threats/silences/{id}", "threats/silences", "id"},
	{"integrations/{name}", "integrations", "name"},
	{"settings/sso/providers/{id}", "settings/sso/providers", "id"},
	{"settings/sso/providers/{id}/test", "settings/sso/providers", "id"},
	{"settings/threat-intel", "settings/threat-intel"},
	{"settings/tls-intercept-ca", "settings/tls-intercept-ca"},
	{"settings/tls-intercept-ca/next", "settings/tls-intercept-ca"},
	{"settings/tls-intercept-ca/previous", "settings/tls-intercept-ca"}});

// These fields report a state, and are no settings.
constexpr auto state_fields = std::to_array<std::string_view>({
	"updated_at", "client_secret_configured", "token_expires_at", "state", "problem", "last_attempt_by",
	"last_attempt_at", "last_success_at", "next_attempt_at", "age_secs", "used_by", "unused", "enforced", "held"});
// clang-format on

json::value find_item(const json::value &answer, std::string_view id_field, const std::string &id)
{
	const json::value *list = answer.is_object() ? answer.get_object().if_contains("items") : &answer;
	if (list && list->is_array())
		for (const json::value &item : list->get_array())
			if (const json::value *own =
				    item.is_object() ? item.get_object().if_contains(id_field) : nullptr;
			    own && (*own == json::string_view(id) ||
				    *own == json::string_view(api::parse_uuid(id).value_or(id))))
				return item;
	return {};
}

} // namespace

std::string shown_value(const json::value &value)
{
	if (value.is_bool())
		return value.get_bool() ? "on" : "off";
	std::string words = value.is_string() ? std::string(value.get_string()) : "";
	if (const json::array *items = value.if_array()) {
		for (const json::value &item : *items)
			words += text(words.empty() ? "" : ", ", shown_value(item));
	} else if (!value.is_string() && !value.is_null()) {
		words = json::serialize(value);
	}
	return words.empty() ? "none" : words;
}

ObjectReader reader_for(const api::Route &write, const api::Routes &routes)
{
	const auto full = [](std::string_view path) { return text("/api/v1/", path); };
	const auto source = std::ranges::find_if(
		sources, [&](const Source &each) { return full(each.write) == write.path; });
	if (source == sources.end())
		return {};
	const auto read = std::ranges::find_if(routes, [path = full(source->read)](const api::Route &route) {
		return route.method == api::Method::get && route.path == path;
	});
	if (read == routes.end())
		return {};
	return [id_field = source->id_field, path = read->path,
		handle = read->handle](const api::Call &call) {
		const api::Request request{.method = api::Method::get, .path = std::string(path)};
		const api::Response response = handle({request, call.subject, {}, call.is_local});
		boost::system::error_code error;
		json::value answer =
			response.status == 200 ? json::parse(response.body, error) : json::value();
		return id_field.empty() ? answer : find_item(answer, id_field, call.parameters.back());
	};
}

std::vector<std::string> secret_fields_in(std::string_view body)
{
	std::vector<std::string> names;
	boost::system::error_code error;
	const json::value sent = json::parse(body, error);
	for (const char *name :
	     {"url", "headers", "content_base64", "client_secret", "service_account_token"})
		if (const json::value *value =
			    sent.is_object() ? sent.get_object().if_contains(name) : nullptr;
		    value && !value->is_null())
			names.emplace_back(name);
	return names;
}

std::string describe_difference(const ChangedObject &object)
{
	if (!object.before.is_object() || !object.after.is_object())
		return {};
	std::string all;
	for (const auto &[name, value] : object.after.get_object()) {
		const json::value *old = object.before.get_object().if_contains(name);
		// The source of a setting only says whether it was ever set.
		if (!old || *old == value || std::ranges::count(state_fields, std::string_view(name)) != 0 ||
		    (name == "source" && old->is_null()))
			continue;
		const std::string from = shown_value(*old), to = shown_value(value);
		all += text(all.empty() ? "" : "; ", std::string_view(name),
			    std::max(from.size(), to.size()) > shown_value_limit_bytes
				    ? " changed"
				    : text(" from ", from, " to ", to));
	}
	for (const std::string &name : object.replaced_secrets)
		all += text(all.empty() ? "" : "; ", name == "content_base64" ? "content" : name,
			    " set again");
	return all.empty() ? "nothing changed" : all;
}

} // namespace neuwerk::daemon
