// Translates between the browser's requests and the authorization code flow.
#include "features/login/sso_login.h"

#include "api/handling/handling.h"
#include "base/json_fields.h"
#include "base/log.h"
#include "base/printable.h"
#include "base/spelling.h"
#include "base/text.h"
#include "controller/component/context.h"
#include "controller/config/config.h"
#include "features/login/sso/form.h"
#include "features/users/users.h"

#include <algorithm>

namespace neuwerk::daemon {

namespace {

namespace json = boost::json;
using sso::refuse;

constexpr Duration discovery_lifetime = std::chrono::minutes(10);
constexpr std::size_t used_state_limit_count = 1024, refusal_limit_bytes = 400;
constexpr std::string_view unknown_provider = "provider_not_found", hint_prefix = "neuwerk_id_token=";

api::Response redirect_to(const std::string &url)
{
	return {.status = 302, .headers = {{"location", url}}};
}

std::string step_url(std::string_view base_url, const api::SsoProvider &provider, std::string_view step)
{
	return text(base_url, "/api/v1/auth/sso/", provider.id, '/', step);
}

// Only the logout receives this cookie. Proxies and providers refuse a longer token, so it is left out.
std::string hint_cookie(const api::SsoProvider &provider, std::string_view id_token)
{
	constexpr std::size_t id_token_limit_bytes = 2800;
	const bool is_kept = !id_token.empty() && id_token.size() <= id_token_limit_bytes;
	return text(hint_prefix, is_kept ? percent_encoded(id_token) : "; Max-Age=0",
		    "; HttpOnly; Secure; SameSite=Strict; Path=", step_url("", provider, "logout"));
}

bool is_from_browser(const api::Request &request)
{
	return request.header("accept").value_or("").contains("text/html");
}

// The body is JSON. A browser is also redirected to the login page, which shows the fragment.
api::Response response_for(const sso::Refusal &refusal, const api::Request &request)
{
	const std::string message = printable(refusal.message.substr(0, refusal_limit_bytes));
	json::object body{{"error", message}, {"reason", refusal.reason}};
	sso::Form fragment{{"error", message}, {"reason", std::string(refusal.reason)}};
	if (const auto claims = json_fields::object_of(refusal.claims)) {
		body["claims"] = *claims;
		fragment.emplace_back("claims", refusal.claims);
	}
	api::Response response = is_from_browser(request)
					 ? redirect_to("/login#" + sso::form_encoded(fragment))
					 : api::Response{.status = refusal.status};
	response.body = json::serialize(body);
	return response;
}

bool is_from_provider_owner(const api::Response &response)
{
	const std::string reason = json_fields::Reader(response.body, "refusal").text("reason");
	return reason.empty() ? response.status == 302 : reason != unknown_provider;
}

sso::Outcome<api::SsoProvider> provider_of(const api::Services &services, const api::Call &call)
{
	const auto id = api::parse_uuid(call.parameters.at(0));
	if (!id)
		return refuse(400, unknown_provider, "invalid provider id");
	auto provider = api::find_sso_provider(services.store, *id);
	if (provider)
		return std::move(*provider);
	return provider.error().kind == ErrorKind::not_found
		       ? refuse(404, unknown_provider, provider.error().what)
		       : refuse(500, "provider_store_error", provider.error().what);
}

std::string origin_of(const api::Call &call, const api::SsoProvider &provider)
{
	return text(" from ", call.request.peer, " through ", provider.name);
}

Labels metric_labels(bool is_allowed, std::string_view reason, std::string kind)
{
	std::ranges::replace(kind, '-', '_');
	return {{"outcome", is_allowed ? "allow" : "deny"},
		{"reason", std::string(reason)},
		{"provider", kind}};
}

} // namespace

struct SsoLogin::Exchange {
	api::Services &services;
	const api::Call &call;
	const api::SsoProvider &provider;
	sso::PendingLogins &pending;
	std::string base_url;
	std::int64_t now_s;
};

// A forged Host header gains nothing, because a provider redirects only to registered addresses.
std::string SsoLogin::base_url(const api::Services &services, const api::Request &request) const
{
	const std::string host = lower(browser_host(request));
	const bool is_valid =
		!host.empty() &&
		host.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-_.:[]") == std::string::npos;
	return is_valid && context_.config.http.external_url.empty() ? "https://" + host
								     : services.external_url;
}

// With only session.store, a provider is stored on one member, which answers for the others.
bool SsoLogin::shares_records(const api::Services &services) const
{
	return services.cluster != nullptr || !context_.config.gossip.records_fabric.empty();
}

sso::Outcome<api::SsoEndpoints> SsoLogin::endpoints_of(const api::SsoProvider &provider)
{
	const std::string key = crypto::sha256(records::record_of(provider));
	const Instant now = context_.clock.now();
	std::unique_lock lock(mutex_);
	std::erase_if(discoveries_, [&](const auto &entry) { return entry.second.expiry <= now; });
	if (const auto found = discoveries_.find(key); found != discoveries_.end())
		return found->second.endpoints;
	lock.unlock();
	const auto endpoints = api::discover_endpoints(provider);
	if (!endpoints)
		return refuse(400, "provider_config_invalid", endpoints.error().what);
	lock.lock();
	if (discoveries_.size() < records::sso_provider_limit_count)
		discoveries_[key] = {*endpoints, now + discovery_lifetime};
	return *endpoints;
}

SsoLogin::Reply SsoLogin::start(Exchange &exchange)
{
	const api::Call &call = exchange.call;
	if (!exchange.provider.is_enabled)
		return refuse(400, "provider_disabled", "sso provider is disabled");
	const std::string next = sso::local_path(call.query_value("next").value_or(""));
	// The cookie must belong to the host that takes the callback. A proxy may rewrite the Host header, so
	// the browser is redirected at most once.
	if (is_from_browser(call.request) && !call.query_value("redirected") &&
	    exchange.base_url != text("https://", browser_host(call.request)))
		return redirect_to(sso::with_query(step_url(exchange.base_url, exchange.provider, "start"),
						   {{"next", next}, {"redirected", "true"}}));
	return endpoints_of(exchange.provider).transform([&](const api::SsoEndpoints &endpoints) {
		return redirect_to(sso::authorization_url(
			{exchange.provider, endpoints,
			 step_url(exchange.base_url, exchange.provider, "callback"),
			 exchange.pending.add(exchange.provider.id, next, exchange.now_s)}));
	});
}

sso::Outcome<sso::User> SsoLogin::authenticate(const Exchange &exchange, const sso::PendingLogin &login)
{
	const api::SsoProvider &provider = exchange.provider;
	{
		const std::lock_guard lock(mutex_);
		if (std::ranges::count(used_states_, login.state) != 0)
			return refuse(401, "state_replayed", "sso state already used");
		used_states_.push_back(login.state);
		if (used_states_.size() > used_state_limit_count)
			used_states_.pop_front();
	}
	if (!provider.is_enabled)
		return refuse(401, "provider_disabled", "sso provider disabled");
	const auto secret = crypto::unseal(exchange.services.sealing, provider.client_secret_envelope);
	if (!secret)
		return refuse(500, "provider_store_error",
			      "cannot decrypt the client secret: set client_secret again");
	const auto endpoints = NW_TRY(endpoints_of(provider));
	return sso::authenticate(
		{provider, endpoints, step_url(exchange.base_url, provider, "callback"), login},
		{exchange.call.query_value("code").value_or(""), *secret}, exchange.now_s);
}

SsoLogin::Reply SsoLogin::callback(Exchange &exchange)
{
	const api::Call &call = exchange.call;
	const api::SsoProvider &provider = exchange.provider;
	const auto login =
		exchange.pending.take(provider.id, call.query_value("state").value_or(""), exchange.now_s);
	if (const auto error = call.query_value("error")) {
		const auto description = call.query_value("error_description");
		return refuse(
			401, "provider_error",
			text("sso provider denied login: ", *error, description ? ' ' + *description : ""));
	}
	if (!call.query_value("code"))
		return refuse(400, "missing_code", "missing code");
	if (!call.query_value("state"))
		return refuse(400, "missing_state", "missing state");
	if (!login)
		return std::unexpected(login.error());
	const auto user = NW_TRY(authenticate(exchange, *login));
	const std::string sub = text("sso:", provider.id, ':', user.subject);
	std::vector<std::string> roles{user.role};
	if (user.may_view_cluster)
		roles.emplace_back(api::cluster_view);
	const auto session =
		login_.begin_session(exchange.services, {sub, provider.session_ttl_s, {}, roles});
	if (!session)
		return refuse(api::error_response(session.error()).status, "token_mint_error",
			      session.error().what);
	// A revocation covers only earlier tokens, and the provider may have taken long to answer.
	if (const auto current = provider_of(exchange.services, call); !current || !current->is_enabled)
		return refuse(401, "provider_disabled", "sso provider disabled");
	users_.set_name(sub, user.display_name);
	log::info(printable(text("login: ", sub, " (", user.display_name, ") logged in",
				 origin_of(call, provider), " with role ", user.role)));
	api::Response response = redirect_to(login->next);
	std::ranges::copy(session->headers, std::back_inserter(response.headers));
	response.headers.emplace_back("set-cookie", text("neuwerk_name=", percent_encoded(user.display_name),
							 "; Secure; SameSite=Lax; Path=/"));
	if (provider.logs_out_at_provider)
		response.headers.emplace_back("set-cookie", hint_cookie(provider, user.id_token));
	return response;
}

SsoLogin::Reply SsoLogin::logout(Exchange &exchange)
{
	const api::SsoProvider &provider = exchange.provider;
	if (!provider.logs_out_at_provider)
		return redirect_to("/login");
	const auto endpoints = NW_TRY(endpoints_of(provider));
	if (endpoints.end_session.empty())
		return refuse(400, "provider_config_invalid",
			      "you are still logged in at the provider, which has no end_session_endpoint");
	sso::Form form{{"client_id", std::string(trimmed(provider.client_id))},
		       {"post_logout_redirect_uri", exchange.base_url + "/login"}};
	for (const std::string &cookie :
	     sso::split_list(exchange.call.request.header("cookie").value_or(""), ';'))
		if (cookie.starts_with(hint_prefix) && cookie != hint_prefix)
			form.emplace_back("id_token_hint", cookie.substr(hint_prefix.size()));
	api::Response response = redirect_to(sso::with_query(endpoints.end_session, form));
	response.headers.emplace_back("set-cookie", hint_cookie(provider, ""));
	return response;
}

api::Response SsoLogin::run(std::string_view name, Step step, api::Services &services, const api::Call &call)
{
	const auto provider = provider_of(services, call);
	if (!provider && provider.error().status == 404 && !shares_records(services))
		if (auto response = login_.ask_members(services, call.request, is_from_provider_owner))
			return std::move(*response);
	sso::PendingLogins pending(call.request.header("cookie").value_or(""));
	const Reply reply = provider.and_then([&](const api::SsoProvider &found) -> Reply {
		const auto permit = requests_.acquire(found.id);
		if (!permit)
			return refuse(503, "unavailable",
				      "too many logins are waiting for a provider: try again");
		Exchange exchange{services,
				  call,
				  found,
				  pending,
				  base_url(services, call.request),
				  services.now_ms() / 1000};
		return (this->*step)(exchange);
	});
	if (provider && !reply)
		log::warning(printable(text("login: refused a user", origin_of(call, *provider), ": ",
					    reply.error().message.substr(0, refusal_limit_bytes), ' ',
					    reply.error().claims)));
	api::Response response = reply ? *reply : response_for(reply.error(), call.request);
	response.headers.emplace_back("set-cookie", pending.set_cookie_header());
	const std::lock_guard lock(mutex_);
	counts_[metric_labels(reply.has_value(), reply ? name : reply.error().reason,
			      provider ? provider->kind : "none")]++;
	return response;
}

api::Response SsoLogin::list_providers(api::Services &services, const api::Call &call)
{
	const auto providers = api::sso_providers(services.store);
	if (!providers)
		return api::error_response(providers.error());
	json::array choices;
	for (const api::SsoProvider &provider : *providers)
		if (provider.is_enabled)
			choices.push_back(
				json::object{{"id", provider.id},
					     {"name", provider.name},
					     {"kind", provider.kind},
					     {"redirect_uri", step_url(base_url(services, call.request),
								       provider, "callback")}});
	const auto add_choices = [&](const api::Response &response) {
		boost::system::error_code error;
		if (const json::value list = json::parse(response.body, error); list.is_array())
			for (const json::value &choice : list.get_array())
				if (std::ranges::count(choices, choice) == 0)
					choices.push_back(choice);
		return false;
	};
	if (!shares_records(services))
		if (auto overloaded = login_.ask_members(services, call.request, add_choices);
		    overloaded && choices.empty())
			return std::move(*overloaded);
	return {.body = json::serialize(choices)};
}

void SsoLogin::add_routes(api::Routes &routes, api::Services &services)
{
	const auto add = [&](std::string_view path, api::Documentation documentation, auto handle) {
		documentation.tag = "Auth";
		routes.push_back({.method = api::Method::get,
				  .path = path,
				  .access = api::Access::open,
				  .reads = api::Reads::no_body,
				  .documentation = std::move(documentation),
				  .handle = handle});
	};
	const auto add_step = [&](std::string_view path, Step step, api::Documentation documentation) {
		documentation.success = 302;
		const std::string_view name = path.substr(path.rfind('/') + 1);
		add(path, std::move(documentation),
		    std::bind_front(&SsoLogin::run, this, name, step, std::ref(services)));
	};
	add("/api/v1/auth/sso/providers",
	    {.summary = "List the enabled SSO providers",
	     .response = R"({"type":"array","items":{"$ref":"#/components/schemas/SsoChoice"}})"},
	    std::bind_front(&SsoLogin::list_providers, this, std::ref(services)));
	add_step("/api/v1/auth/sso/{id}/start", &SsoLogin::start,
		 {.summary = "Redirect to the provider's login page", .query = {"next", "redirected"}});
	add_step("/api/v1/auth/sso/{id}/callback", &SsoLogin::callback,
		 {.summary = "Complete an SSO login and set the session cookie",
		  .query = {"code", "state", "error", "error_description"}});
	add_step("/api/v1/auth/sso/{id}/logout", &SsoLogin::logout,
		 {.summary = "Redirect to the provider's logout page, or to the login page"});
}

void SsoLogin::add_metrics(MetricsPage &page) const
{
	page.family("http_auth_sso_total", MetricType::counter,
		    "Steps of SSO logins, and the reasons for refusals.");
	const std::lock_guard lock(mutex_);
	auto counts = counts_;
	counts.try_emplace(metric_labels(false, unknown_provider, "none"),
			   0); // An empty family is invisible.
	for (const auto &[labels, count] : counts)
		page.add(static_cast<double>(count), labels);
}

} // namespace neuwerk::daemon
