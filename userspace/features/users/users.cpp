// Ends sessions through revocation events, which reach every node that accepts their tokens.
#include "features/users/users.h"

#include "api/handling/handling.h"
#include "store/records/sso_record.h"
#include "base/json_fields.h"
#include "base/printable.h"
#include "controller/modes/fabric/fabric_node.h"
#include "controller/modes/raft/cluster_node.h"
#include "features/sessions/sessions.h"
#include "store/records/records.h"

namespace neuwerk::daemon {

namespace json = boost::json;

namespace {

// clang-format off
constexpr std::string_view sessions_schema = R"({"type": "array", "items": {"title": "Session", "type": "object", "properties": {
"id": {"type": "string"}, "sub": {"type": "string"}, "name": {"type": "string"}, "role": {"type": "string", "enum": ["monitor", "readonly", "admin"]},
"method": {"type": "string"}, "peer": {"type": "string"}, "started": {"type": "integer"}, "expires": {"type": "integer"}}}})";
// clang-format on

std::string_view highest_role(const identity::Subject &subject)
{
	for (const std::string_view role : {"admin", "readonly"})
		if (subject.has_role(role))
			return role;
	return "monitor";
}

api::Response with_warnings(api::Response response, const Result<EmittedEvent> &event)
{
	if (!event)
		return api::error_response(
			{event.error().kind, "no session has ended: " + event.error().what});
	for (const std::string &warning : event->warnings)
		response.headers.emplace_back("X-Neuwerk-Warning", printable_ascii(warning));
	return response;
}

// A token is refused while its role exceeds that of its service account.
bool is_suspended(const api::Services &services, const std::string &sub, std::string_view role)
{
	if (!crypto::canonical_uuid(sub))
		return false;
	const auto account = services.identity.account(sub);
	return account && identity::parse_role(role) > account->role;
}

api::Response list_names(const LoginRecords &logins, const state::Store &store)
{
	const auto all = logins.list(store, records::key::user_names);
	if (!all)
		return api::error_response(all.error());
	json::object names;
	for (const auto &[key, name] : *all)
		names[key.substr(records::key::user_names.size())] = name;
	return {.body = json::serialize(names)};
}

} // namespace

Result<> Users::start(Phase phase)
{
	constexpr Duration retry_period = std::chrono::seconds(1);
	if (phase == Phase::serve)
		context_.loop.every(retry_period, [this] {
			if (!context_.startup.is_stopping)
				records_->flush(cluster_.store(), context_.now_ms());
		});
	return {};
}

void Users::save(const std::string &key, std::string value)
{
	if (records_->get(cluster_.store(), key) != value)
		records_->put(key, std::move(value));
}

// All logins with one API token are one session.
void Users::on_login(const identity::Subject &subject, const std::string &peer)
{
	const std::string key = text(records::key::sessions, subject.token_id);
	const std::int64_t now_s = context_.now_ms() / 1000;
	if (json_fields::Reader(records_->get(cluster_.store(), key), key).number("expires") > now_s)
		return;
	save(key,
	     json::serialize(json::object{{"sub", subject.sub},
					  {"role", highest_role(subject)},
					  {"method", subject.has_role(session_role)
							     ? subject.sub.substr(0, subject.sub.find(':'))
							     : "token"},
					  {"peer", peer},
					  {"issued", subject.issued_s},
					  {"started", now_s},
					  {"expires", std::min(subject.expires_s.value_or(INT64_MAX),
							       now_s + records::sso_session_ttl_max_s)}}));
	records_->flush(cluster_.store(), context_.now_ms());
}

void Users::set_name(const std::string &sub, const std::string &name)
{
	save(text(records::key::user_names, sub), printable(name));
}

std::string Users::name_of(const std::string &sub) const
{
	if (crypto::canonical_uuid(sub))
		return cluster_.identity()
			.account(sub)
			.transform([](const auto &account) { return account.name; })
			.value_or(sub);
	const std::string name =
		sub.starts_with("sso:") ? records_->get(cluster_.store(), text(records::key::user_names, sub))
					: "";
	return name.empty() ? sub : name;
}

api::Response Users::list_sessions(const api::Services &services) const
{
	const auto all = records_->list(services.store, records::key::sessions);
	if (!all)
		return api::error_response(all.error());
	json::array items;
	for (const auto &[key, value] : *all) {
		json_fields::Reader fields(value, key);
		const identity::Subject subject{.sub = fields.text("sub"),
						.token_id = key.substr(records::key::sessions.size()),
						.issued_s = fields.number("issued")};
		const bool is_account_token_revoked =
			!json_fields::Reader(
				 records_->get(services.store, text(records::key::tokens, subject.token_id)),
				 key)
				 .text("revoked_at")
				 .empty();
		if (fields.number("expires") > context_.now_ms() / 1000 && !services.is_revoked(subject) &&
		    !is_account_token_revoked && !is_suspended(services, subject.sub, fields.text("role")))
			items.push_back({{"id", subject.token_id},
					 {"sub", subject.sub},
					 {"name", name_of(subject.sub)},
					 {"role", fields.text("role")},
					 {"method", fields.text("method")},
					 {"peer", fields.text("peer")},
					 {"started", fields.number("started")},
					 {"expires", fields.number("expires")}});
	}
	std::ranges::stable_sort(items, std::greater(),
				 [](const json::value &item) { return item.at("started").as_int64(); });
	return {.body = json::serialize(items)};
}

api::Response Users::end_session(const state::Store &store, const api::Call &call)
{
	const std::string id = api::parse_uuid(call.parameters.at(0)).value_or("");
	json_fields::Reader fields(records_->get(store, text(records::key::sessions, id)), id);
	if (!fields.check())
		return api::error_response(404, "session not found");
	EventRequest request{.topic = std::string(topic::token),
			     .subject = id,
			     .actor = call.subject.sub,
			     .peer = call.request.peer,
			     .is_subject_verified = true,
			     .keeps_created_tokens = true};
	if (fields.text("method") != "token")
		request.ttl_s = records::sso_session_ttl_max_s + token_skew_s;
	return with_warnings({.status = 204}, fabric_.events().emit(std::move(request)));
}

api::Response Users::end_provider_sessions(const api::Call &call, api::Response response)
{
	const bool is_off =
		call.request.method == api::Method::erase ||
		json_fields::object_of(response.body).value_or(json::object())["enabled"] == false;
	if (response.status >= 300 || !is_off)
		return response;
	return with_warnings(
		std::move(response),
		fabric_.events().emit(
			{.topic = std::string(topic::user),
			 .subject = text("sso:", api::parse_uuid(call.parameters.at(0)).value_or(""), ':'),
			 .actor = call.subject.sub,
			 .peer = call.request.peer,
			 .is_subject_verified = true,
			 .keeps_created_tokens = true}));
}

void Users::watch_requests(api::Routes &routes, const api::Authenticate &authenticate)
{
	for (api::Route &route : routes) {
		if (route.path == "/api/v1/settings/sso/providers/{id}" && route.method != api::Method::get)
			route.handle = [this, handle = std::move(route.handle)](const api::Call &call) {
				return end_provider_sessions(call, handle(call));
			};
		else if (route.path == "/api/v1/auth/logout")
			route.handle = [this, authenticate,
					handle = std::move(route.handle)](const api::Call &call) {
				const auto subject = authenticate({.cookie = call.request.header("cookie")});
				api::Response response = handle(call);
				if (subject && response.status < 300)
					save(text(records::key::sessions, subject->token_id), "");
				return response;
			};
	}
}

void Users::add_routes(api::Routes &routes, api::Services &services)
{
	using api::Access, api::Method;
	const auto add = [&](Method method, std::string_view path, Access access, api::Documentation about,
			     auto handle) {
		about.tag = "Auth";
		routes.push_back(
			{method, path, access, api::Reads::no_body, api::Placement::here, about, handle});
	};
	add(Method::get, "/api/v1/auth/sessions", Access::admin,
	    {.summary = "List the console sessions", .response = sessions_schema},
	    [this, &services](const api::Call &) { return list_sessions(services); });
	add(Method::erase, "/api/v1/auth/sessions/{id}", Access::admin,
	    {.summary = "End a session and revoke its token", .success = 204},
	    std::bind_front(&Users::end_session, this, std::cref(services.store)));
	add(Method::get, "/api/v1/auth/user-names", Access::user,
	    {.summary = "Get the names of single sign-on users by subject",
	     .response = R"({"type": "object", "additionalProperties": {"type": "string"}})"},
	    [this, &services](const api::Call &) { return list_names(*records_, services.store); });
}

} // namespace neuwerk::daemon
