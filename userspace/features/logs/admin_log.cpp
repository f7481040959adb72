// Builds the records of API requests. Queries, bodies and error messages can hold secrets, so only listed
// fields are copied.
#include "features/logs/admin_log.h"

#include "base/json_fields.h"
#include "base/unix_time.h"
#include "features/logs/records/json_line.h"

namespace neuwerk::daemon {

namespace {

constexpr std::size_t inspected_body_limit_bytes = 65'536;
constexpr std::array<std::string_view, 5> logged_method_names{"GET", "PUT", "POST", "PATCH", "DELETE"};

// The path of a POST does not name the object.
void add_object_names(logs::JsonLine &line, const std::string &body, std::initializer_list<const char *> keys)
{
	if (body.size() > inspected_body_limit_bytes)
		return;
	if (const auto object = json_fields::object_of(body))
		for (const char *key : keys)
			line.add(std::string("object_") + key,
				 json_fields::text_member(*object, key).value_or(""));
}

void log_request(logs::Router &router, std::string_view kind, const api::Request &request,
		 const identity::Subject &subject, const api::Response &response)
{
	const bool is_success = response.status < 400 && !subject.sub.empty();
	logs::JsonLine line(kind, is_success ? logs::Severity::notice : logs::Severity::warning, unix_ms(),
			    router.node);
	line.add("actor", subject.sub);
	line.add("service_account", subject.service_account.value_or(""));
	line.add("peer", request.peer);
	line.add("method", logged_method_names.at(static_cast<std::size_t>(request.method)));
	line.add("path", request.path);
	line.add("status", static_cast<std::uint64_t>(response.status));
	line.add("result", is_success ? "success" : "failure");
	const bool is_change = is_success && kind == "admin_request";
	if (is_change && request.method == api::Method::post) {
		add_object_names(line, request.body, {"name", "sub", "topic", "subject"});
		add_object_names(line, response.body, {"id"});
	}
	logs::Record record = line.finish();
	record.may_use_reserve = is_change; // Only an administrator can cause it.
	router.publish(logs::topic::admin, record);
}

// Each kind of login ends with a session cookie. Returns an empty subject if the response has none.
identity::Subject subject_of_login(const api::Response &response, const api::Authenticate &authenticate)
{
	for (const auto &[name, value] : response.headers)
		if (name == "set-cookie" && value.starts_with("neuwerk_auth="))
			return authenticate({.cookie = std::string_view(value).substr(0, value.find(';'))})
				.value_or(identity::Subject());
	return {};
}

} // namespace

void log_admin_requests(logs::Router &router, api::Routes &routes, api::ServerOptions &options,
			const api::Authenticate &authenticate)
{
	for (api::Route &route : routes) {
		const bool is_open = route.access == api::Access::open;
		const bool is_login =
			is_open && (route.path.ends_with("-login") || route.path.ends_with("/callback"));
		if (!is_login &&
		    (is_open || route.method == api::Method::get || route.access == api::Access::token))
			continue;
		route.handle = [&router, is_login, authenticate,
				handle = std::move(route.handle)](const api::Call &call) {
			api::Response response = handle(call);
			log_request(router, is_login ? "login" : "admin_request", call.request,
				    is_login ? subject_of_login(response, authenticate) : call.subject,
				    response);
			return response;
		};
	}
	options.on_auth = [&router, next = std::move(options.on_auth)](const api::AuthOutcome &outcome) {
		if (outcome.refused_change)
			log_request(router, "admin_request", *outcome.refused_change, *outcome.subject,
				    {.status = 403});
		if (next)
			next(outcome);
	};
}

} // namespace neuwerk::daemon
