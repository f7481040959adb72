// Describes API requests. Queries, bodies and error messages can hold secrets, so only listed
// fields are copied.
#include "features/changes/admin_requests.h"

#include "base/json_fields.h"

namespace neuwerk::daemon {

namespace {

constexpr std::size_t inspected_body_limit_bytes = 65'536;
constexpr std::array<std::string_view, 5> logged_method_names{"GET", "PUT", "POST", "PATCH", "DELETE"};

void add_object_names(AdminRequest &described, const boost::json::object &body,
		      std::initializer_list<const char *> keys)
{
	for (const char *key : keys)
		if (auto value = json_fields::text_member(body, key))
			described.object.emplace_back(key, std::move(*value));
}

boost::json::object small_object(const std::string &body)
{
	return body.size() > inspected_body_limit_bytes
		       ? boost::json::object()
		       : json_fields::object_of(body).value_or(boost::json::object());
}

AdminRequest describe_request(bool is_login, std::string_view summary, const api::Request &request,
			      const identity::Subject &subject, const api::Response &response)
{
	AdminRequest described{is_login,
			       response.status < 400 && !subject.sub.empty(),
			       subject,
			       request.peer,
			       logged_method_names.at(static_cast<std::size_t>(request.method)),
			       request.path,
			       summary,
			       response.status};
	if (is_login && !described.is_success) {
		boost::json::object refusal = small_object(response.body);
		described.reason = json_fields::text_member(refusal, "reason").value_or("");
		if (const auto *claims = refusal["claims"].if_object())
			add_object_names(described, *claims, {"sub", "email"});
	} else if (!is_login && described.is_success && request.method == api::Method::post) {
		boost::json::object asked = small_object(request.body), answer = small_object(response.body);
		if (asked["topic"] ==
		    "token.revoked") // The request may hold the token itself, the response its id.
			asked["subject"] = answer["subject"];
		add_object_names(described, asked, {"name", "sub", "topic", "subject"});
		add_object_names(described, answer, {"id"});
	}
	for (const auto &[name, value] : response.headers)
		if (described.is_success && api::equal_names(name, "x-neuwerk-revision"))
			described.object.emplace_back("revision", value);
	return described;
}

// The banner of the VM image asks for its link every few seconds. A login with that link is reported.
bool is_from_banner(const api::Request &request)
{
	return request.path == "/api/v1/local/login-links" &&
	       small_object(request.body)["first_login"] == true;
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

void watch_admin_requests(api::Routes &routes, api::ServerOptions &options,
			  const api::Authenticate &authenticate,
			  const std::function<void(const AdminRequest &, const ChangedObject &)> &report)
{
	for (api::Route &route : routes) {
		const bool is_open = route.access == api::Access::open;
		const bool is_login =
			is_open && (route.path.ends_with("-login") || route.path.ends_with("/callback"));
		if (!is_login &&
		    (is_open || route.method == api::Method::get || api::ignores_method(route.access)))
			continue;
		route.handle = [report, is_login, summary = route.documentation.summary, authenticate,
				read = reader_for(route, routes),
				handle = std::move(route.handle)](const api::Call &call) {
			ChangedObject object{.before = read ? read(call) : boost::json::value()};
			api::Response response = handle(call);
			if (is_from_banner(call.request))
				return response;
			if (!is_login && response.status < 400)
				object.after = small_object(response.body);
			if (object.before.is_object() && object.after.is_object())
				object.replaced_secrets = secret_fields_in(call.request.body);
			report(describe_request(is_login, summary, call.request,
						is_login ? subject_of_login(response, authenticate)
							 : call.subject,
						response),
			       object);
			return response;
		};
	}
	options.on_auth = [report, next = std::move(options.on_auth)](const api::AuthOutcome &outcome) {
		if (outcome.refused_change)
			report(describe_request(false, "Write without the role admin",
						*outcome.refused_change, *outcome.subject, {.status = 403}),
			       {});
		if (next)
			next(outcome);
	};
}

} // namespace neuwerk::daemon
