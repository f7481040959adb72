// Opens each listener as early as it can answer, and retries those that fail.
#include "daemon/listeners/listeners.h"

#include "base/log_level.h"
#include "base/text.h"
#include "controller/component/registry.h"
#include "controller/host/host.h"
#include "daemon/listeners/metrics_listener.h"
#include "daemon/listeners/start_listener.h"
#include "controller/modes/distribution/distribution_node.h"
#include "controller/modes/distribution/distribution_routes.h"
#include "controller/modes/leaderless/leaderless_node.h"
#include "daemon/listeners/unknown_filters.h"
#include "features/changes/changes.h"
#include "features/explain/explainer.h"
#include "features/users/users.h"
#include "features/sessions/sessions.h"
#include "features/status/status.h"

#include <cmath>

namespace neuwerk::daemon {

namespace {

constexpr Duration listener_retry_period = std::chrono::seconds(1);
constexpr Duration placeholder_delay = std::chrono::seconds(1); // Most starts are faster and need none.

api::TlsOptions tls_options(const Context &context, const Listeners &addresses)
{
	const HttpConfig &http = context.config.http;
	return {.directory = http.tls_directory,
		.certificate_path = http.certificate_path,
		.key_path = http.key_path,
		.ca_path = http.ca_path,
		.names = addresses.tls_names,
		.now_s = context.now_ms() / 1000};
}

api::ServerOptions options_for(const Endpoint &bind, const api::TlsMaterial &tls)
{
	return {.bind = bind, .certificate_path = tls.certificate_path, .key_path = tls.key_path};
}

} // namespace

ApiListeners::ApiListeners(Context &context, PolicyComponent &policy, ClusterNode &cluster,
			   DistributionNode &distribution, FabricNode &fabric, LeaderlessNode &leaderless,
			   Sessions &sessions, Status &status, Explainer &explainer, Users &users,
			   Changes &changes)
    : context_(context), config_(context.config), policy_(policy), cluster_(cluster),
      distribution_(distribution), fabric_(fabric), leaderless_(leaderless), sessions_(sessions),
      status_(status), explainer_(explainer), users_(users), changes_(changes)
{
	policy.on_reload([this] {
		if (const auto reloaded = https_.server ? https_.server->reload_certificate() : Result<>();
		    !reloaded)
			log::error(reloaded.error().what);
	});
}

Result<> ApiListeners::start(Phase phase)
{
	if (phase == Phase::restore) {
		context_.loop.every(listener_retry_period, [this] {
			open_metrics();
			open_admin();
		});
		context_.loop.after(placeholder_delay, [this] {
			if (!has_records_ && refusal_.empty() && !context_.startup.is_stopping)
				placeholder_ = open_start_listener(config_.paths.socket, status_.monitor());
		});
	} else if (phase == Phase::enforce) {
		open_metrics();
	} else if (phase == Phase::records) {
		has_records_ = true;
		close_listener(context_.loop, std::move(placeholder_));
	} else if (phase == Phase::serve) {
		serve_api();
		return context_.startup.is_serving ? Result<>() : context_.startup.check_running();
	}
	return {};
}

void ApiListeners::stop()
{
	// Streams and routed requests would otherwise delay the listeners until their timeout.
	status_.monitor().events().close();
	fabric_.cancel_requests();
	for (const auto *server : {&metrics_, &placeholder_, &https_.server, &local_.server, &admin_.server})
		if (*server)
			(*server)->stop();
}

void ApiListeners::refuse_requests(const std::string &reason)
{
	if (std::exchange(refusal_, reason) == reason && placeholder_)
		return;
	close_listener(context_.loop, std::move(placeholder_));
	api::ServerOptions options;
	if (const auto addresses = find_listeners(config_))
		options =
			options_for(addresses->http, api::tls_material_of(tls_options(context_, *addresses)));
	options.unix_socket = config_.paths.socket;
	options.closed = reason;
	placeholder_ = open_refusing_listener(std::move(options), status_.monitor());
}

void ApiListeners::open_metrics()
{
	if (metrics_ || context_.startup.is_stopping || context_.clock.now() < metrics_due_)
		return;
	auto addresses = find_listeners(config_);
	if (!addresses && config_.metrics.bind) // It does not need the management address.
		addresses = listeners_of(config_, std::nullopt);
	auto server = addresses.and_then([this](const Listeners &found) {
		return open_metrics_listener(found.metrics,
					     std::bind_front(&NodeMonitor::answer_http, &status_.monitor()));
	});
	if (!server) {
		metrics_due_ = context_.clock.now() +
			       context_.startup.pending.failed("metrics", server.error().what);
		return;
	}
	metrics_ = std::move(*server);
	context_.startup.pending.done("metrics");
}

// The node serves from the first attempt on, if only on the local socket.
void ApiListeners::serve_api()
{
	Startup &startup = context_.startup;
	(void)startup.retry("API", [&] {
		auto opened = find_listeners(config_).and_then(
			[this](const Listeners &found) { return open_https(found); });
		if (startup.is_stopping)
			return opened;
		if (!opened && !local_.server)
			open_local_socket();
		if (!opened && !startup.is_serving) // Otherwise /ready could pass for a moment.
			(void)startup.pending.failed("API", opened.error().what);
		startup.is_serving = true;
		return opened;
	});
	open_admin();
}

Result<> ApiListeners::open_https(const Listeners &addresses)
{
	const auto tls = NW_TRY(cluster_.retry_write([&] {
		return api::prepare_tls(tls_options(context_, addresses), cluster_.store(),
					cluster_.sealing());
	}));
	api::ServerOptions options = options_for(addresses.http, tls);
	options.renew_certificate = [this, addresses] {
		return api::renew_tls(tls_options(context_, addresses), cluster_.store(), cluster_.sealing());
	};
	if (!local_.server)
		options.unix_socket = config_.paths.socket;
	return open(https_, std::move(options), addresses.external_url).transform([&] {
		context_.startup.pending.done("local socket");
		log::info(text("serving ", addresses.external_url, ", ", config_.paths.socket, " and http://",
			       format_endpoint(addresses.metrics), "/metrics"));
	});
}

void ApiListeners::open_local_socket()
{
	context_.startup.pending.report("local socket",
					open(local_, {.unix_socket = config_.paths.socket}, ""));
}

void ApiListeners::open_admin()
{
	if (!config_.admin || admin_.server || !https_.server || context_.startup.is_stopping)
		return;
	api::ServerOptions options =
		options_for(config_.admin->bind, api::tls_material_of(tls_options(context_, {})));
	options.is_plain = !config_.admin->has_tls;
	context_.startup.pending.report("admin listener",
					open(admin_, std::move(options), https_.services->external_url));
}

Result<> ApiListeners::open(Listener &listener, api::ServerOptions options, const std::string &external_url)
{
	options.on_exchange = [this](const api::Exchange &exchange) {
		status_.tally().on_exchange(exchange);
		if (log::is_written(log::Level::debug))
			log::debug(text("api: ", exchange.method, ' ', exchange.route, ": ", exchange.status,
					" after ", std::llround(exchange.seconds * 1000), " ms"));
	};
	options.on_auth = [this](const api::AuthOutcome &outcome) { status_.tally().on_auth(outcome); };
	options.cluster = cluster_.cluster();
	options.passes_requests = config_.passes_requests;
	options.limits.policy_body_bytes = std::size_t{config_.policy_body_max_mib} << 20;
	options.routing = fabric_.routing();
	api::Services &services = listener.services.emplace(
		api::Services{cluster_.store(), cluster_.identity(), explainer_, policy_.policies(),
			      cluster_.sealing(), context_.now_ms, config_.http.tls_directory, external_url,
			      options.limits.policy_body_bytes, cluster_.cluster()});
	api::Routes routes;
	context_.registry.each(&Component::add_routes, routes, services);
	routes = api::all_routes(services, std::move(routes));
	leaderless_.report_replication(routes);
	sessions_.report_delivery(routes);
	warn_of_unknown_filters(routes, services.store, [this] {
		return policy_.generations().find(context_.enforcer.generation());
	});
	const bool is_admin = &listener == &admin_;
	if (is_admin && options.bind->address.is_loopback())
		api::open_distribution_reads(routes, config_.subscription.has_value());
	const api::Authenticate authenticate = std::bind_front(&Sessions::authenticate, &sessions_);
	if (const Subscription *subscription = distribution_.subscription())
		api::admit_control_plane_tokens(routes, services, *subscription, authenticate, options);
	users_.watch_requests(routes, authenticate);
	watch_admin_requests(routes, options, authenticate, std::bind_front(&Changes::record, &changes_));
	listener.server = NW_TRY(api::Server::start(options, std::move(routes), authenticate));
	if (is_admin)
		return {};
	fabric_.serve_routed(*listener.server);
	if (Membership *membership = cluster_.membership())
		membership->serve_forwarded(listener.server.get());
	return {};
}

} // namespace neuwerk::daemon
