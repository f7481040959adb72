// Lets only the node that created a link redeem it, so that it works once even during a partition.
#include "features/login/link_login.h"

#include "api/handling/handling.h"
#include "base/json_fields.h"
#include "base/log.h"
#include "base/printable.h"
#include "base/spelling.h"
#include "base/text.h"
#include "base/timestamps.h"
#include "controller/component/context.h"
#include "controller/host/host.h"
#include "store/records/records.h"

namespace neuwerk::daemon {

namespace {

constexpr std::int64_t link_session_s = 28'800;
constexpr std::size_t link_user_limit_bytes = 128, link_request_limit_bytes = 1024;

constexpr std::string_view link_request_schema = R"({"type": "object", "properties": {
"user": {"type": ["string", "null"]}, "role": {"type": "string", "enum": ["admin", "readonly", "monitor"]},
"base_url": {"type": ["string", "null"]}, "first_login": {"type": ["boolean", "null"]}
}})";
constexpr std::string_view link_schema = R"({"type": "object", "properties": {
"url": {"type": "string"}, "secret": {"type": "string"}, "expires_at": {"type": "string", "format": "date-time"}}})";
constexpr std::string_view link_login_schema =
	R"({"type": "object", "properties": {"secret": {"type": "string"}}, "required": ["secret"]})";

// `setup` does not know the cluster's clock correction, so links use the host's clock.
std::int64_t host_time_s()
{
	return unix_ms() / 1000;
}

// A browser cannot open the wildcard address. The first name in the certificate replaces it.
Result<std::string> console_url(const Config &config)
{
	return find_listeners(config).transform([&](const Listeners &listeners) {
		if (!config.http.external_url.empty() || !listeners.advertise.address.is_unspecified())
			return listeners.external_url;
		const auto &names =
			config.http.tls_names.empty() ? listeners.tls_names : config.http.tls_names;
		return "https://" + with_port(names.front(), listeners.advertise.port);
	});
}

Result<std::string> checked_base_url(std::string url)
{
	constexpr std::string_view scheme = "https://";
	if (url.ends_with('/'))
		url.pop_back();
	if (!url.starts_with(scheme) || url.find_first_of("/?#", scheme.size()) != std::string::npos ||
	    api::parse_url(url).value_or(api::Url()).host.empty())
		return fail(ErrorKind::invalid_argument,
			    "base_url must have the form https://HOST or https://HOST:PORT");
	return url;
}

bool has_login_record(const state::Store &store)
{
	const auto record = store.get(records::key::first_login);
	return !record || record->has_value(); // A read error must not show the link again.
}

} // namespace

LinkLogin::LinkLogin(Context &context, LoginContext &login)
    : context_(context), login_(login), links_(context.files, context.config.paths.run)
{
}

// A login does not wait for the write, because it must work without a leader.
void LinkLogin::record_login(state::Store &store)
{
	has_seen_login_ = true;
	if (!has_login_record(store))
		store.write({{state::put(std::string(records::key::first_login), text(context_.now_ms()))},
			     "neuwerkd"},
			    [](const auto &) {});
}

bool LinkLogin::has_had_login(state::Store &store)
{
	if (has_seen_login_)
		record_login(store); // repeats a write that failed
	return has_seen_login_ || has_login_record(store);
}

// The banner asks every few seconds. It keeps its link for half the lifetime, so that a person can type it.
Result<LinkLogin::Issued> LinkLogin::issue(const LoginLink &link)
{
	const std::lock_guard lock(mutex_);
	const std::int64_t now_s = host_time_s(), age_s = now_s - banner_link_.created_s;
	if (link.is_for_first_login && !banner_link_.secret.empty() && age_s >= 0 &&
	    age_s < link_lifetime_s / 2)
		return banner_link_;
	auto issued = links_.create(link, now_s).transform([&](const std::string &secret) {
		return Issued{secret, now_s};
	});
	if (issued && link.is_for_first_login)
		banner_link_ = *issued;
	return issued;
}

api::Response LinkLogin::create(api::Services &services, const api::Call &call)
{
	LoginLink link;
	std::optional<std::string> given_url;
	api::Fields fields(call.request.body);
	fields.optional("user", link.user);
	fields.optional("role", link.role, {"admin", "readonly", "monitor"});
	fields.optional("first_login", link.is_for_first_login);
	fields.optional("base_url", given_url);
	const auto base_url = fields.result().and_then(
		[&] { return given_url ? checked_base_url(*given_url) : console_url(context_.config); });
	if (!base_url)
		return api::error_response(base_url.error());
	if (link.user.empty() || link.user.size() > link_user_limit_bytes ||
	    printable(trimmed(link.user)) != link.user)
		return api::error_response(400, text("user must have 1 to ", link_user_limit_bytes,
						     " bytes on one line, without surrounding spaces"));
	if (link.is_for_first_login && (link.user != LoginLink().user || link.role != LoginLink().role))
		return api::error_response(400, "the link for the first login takes no user and no role");
	if (link.is_for_first_login && context_.config.subscription)
		return api::error_response(409, "this node is a data plane: log in at its control plane");
	if (link.is_for_first_login && has_had_login(services.store))
		return api::error_response(409, "a user has already logged in to the console");
	const auto issued = issue(link);
	if (!issued)
		return api::error_response(issued.error());
	if (!link.is_for_first_login)
		log::info(text("login: ", call.subject.sub, " created a login link for ", link.user,
			       " with role ", link.role));
	return {.body = boost::json::serialize(boost::json::object{
			{"url", link_url(*base_url, issued->secret)},
			{"secret", issued->secret},
			{"expires_at", format_time_s(issued->created_s + link_lifetime_s)}})};
}

api::Response LinkLogin::redeem(api::Services &services, const api::Call &call)
{
	const auto secret = api::Body::parse(call.request.body).and_then([](const api::Body &body) {
		return body.text("secret");
	});
	if (!secret)
		return api::error_response(secret.error());
	const auto link = links_.redeem(lower(trimmed(*secret)), host_time_s());
	bool is_member_silent = false;
	const auto is_from_creator = [&](const api::Response &response) {
		is_member_silent |= response.status >= 500;
		return response.status == 200 || response.status == 403;
	};
	if (!link && call.request.body.size() <= link_request_limit_bytes)
		if (auto response = login_.ask_members(services, call.request, is_from_creator))
			return std::move(*response);
	if (is_member_silent)
		return api::error_response(503, "a member that may have this login link is unavailable");
	if (!link || (link->is_for_first_login && has_had_login(services.store)))
		return api::error_response(
			401, "this login link was already used, has expired or is mistyped: run "
			     "`sudo neuwerkctl console` for a new one");
	auto session =
		login_.begin_session(services, {"link:" + link->user, link_session_s, {}, {link->role}});
	if (!session)
		return api::error_response(403, session.error().what);
	log::info(text("login: link:", link->user, " logged in from ", call.request.peer, " with role ",
		       link->role));
	return std::move(*session);
}

void LinkLogin::add_routes(api::Routes &routes, api::Services &services)
{
	routes.push_back({.method = api::Method::post,
			  .path = "/api/v1/local/login-links",
			  .access = api::Access::local,
			  .reads = api::Reads::json_body,
			  .documentation = {.tag = "Auth",
					    .summary = "Create a link that logs in to the console once",
					    .request = link_request_schema,
					    .response = link_schema},
			  .handle = std::bind_front(&LinkLogin::create, this, std::ref(services))});
	routes.push_back(
		{.method = api::Method::post,
		 .path = "/api/v1/auth/link-login",
		 .access = api::Access::open,
		 .reads = api::Reads::json_body,
		 .documentation = {.tag = "Auth",
				   .summary = "Exchange the secret of a login link for a session cookie",
				   .request = link_login_schema,
				   .response = "#AuthUser"},
		 .handle = std::bind_front(&LinkLogin::redeem, this, std::ref(services))});
}

Result<std::string> create_setup_link(Files &files, const Config &config)
{
	const auto base_url = NW_TRY(console_url(config));
	return LinkStore(files, config.paths.run)
		.create({}, host_time_s())
		.transform([&](const std::string &secret) { return link_url(base_url, secret); });
}

} // namespace neuwerk::daemon
