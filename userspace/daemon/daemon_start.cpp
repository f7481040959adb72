// The order of a start: what packets need first, then all that may fail.
//
//   1. enforce    blocks, settings, the last policy (its copy on disk, or a data plane's cache), DNS, the
//   poller
//   2. metrics    /health, /ready: tried by the loop until it works
//   3. records    damaged ones: daemon_quarantine.cpp; anything else that may pass: tried until it works
//   4. audit      in memory while audit.db has no room (observe/)
//   5. API        the local socket alone while HTTPS cannot be served
//
// Nothing from 2 on takes back what 1 did.
#include "base/log.h"
#include "base/log_level.h"
#include "base/text.h"
#include "daemon/daemon.h"
#include "daemon/host/host.h"
#include "daemon/start_failures.h"
#include "daemon/start_listener.h"
#include "daemon/watch_seeds.h"

#include <algorithm>
#include <cmath>

namespace neuwerk::daemon {

namespace {

using namespace std::chrono_literals;

// `systemctl start` returns after this at the latest: no boot waits for a disk, a lease or another member.
constexpr auto ready_patience = 10s;
// How often systemd hears what is missing, and that this process lives.
constexpr auto tell_period = 1s;
// A signal that comes while something is waited for is seen this soon.
constexpr Duration wait_step = 100ms;

Result<std::optional<Address>> management_address(const std::string &interface)
{
	if (interface.empty())
		return std::nullopt;
	const auto facts = read_facts({interface});
	if (!facts)
		return tl::unexpected(facts.error());
	if (facts->front().addresses.empty())
		return fail(ErrorKind::unavailable,
			    text("bootstrap.management_interface: ", interface,
				 facts->front().index == 0
					 ? " does not exist: see `ip link`"
					 : " has no IPv4 address yet: check its DHCP lease"));
	return facts->front().addresses.front().address;
}

bool is_for_a_person(const Error &error)
{
	return !may_pass(exit_code_of(StartStep::records, error.kind));
}

tl::unexpected<Error> stopped()
{
	return fail(ErrorKind::unavailable, "stopped while it was starting");
}

} // namespace

bool Daemon::wait(Duration time)
{
	const Instant end = clock_.now() + time;
	while (!is_stopping_ && clock_.now() < end)
		if (!loop_.run_for(std::min(wait_step, end - clock_.now())))
			return false;
	return !is_stopping_;
}

Result<> Daemon::start()
{
	connect_signals();
	restore_grants();
	loop_.every(tell_period, [this] {
		open_metrics();
		open_admin_listener();
		tell_systemd();
	});
	loop_.after(ready_patience, [this] { notify_.ready(); });
	loop_.after(tell_period, [this] {
		if (!api_ && !appliance_)
			local_api_ = open_start_listener(config_.paths.socket, node_);
	});
	if (!enforce())
		return stopped();
	open_metrics();
	return open_parts();
}

bool Daemon::enforce()
{
	const auto put_in_force = [this]() -> Result<> {
		auto facts = facts_of(config_.dataplane);
		return facts ? control_.start(config_, std::move(*facts)) : tl::unexpected(facts.error());
	};
	restore_blocks();
	if (!insist("data ports", put_in_force))
		return false;
	if (config_.subscription)
		subscribe();
	serve_names();
	if (!has_ports())
		return true;
	if (config_.dataplane.run_poller)
		standing_poller_.take_over([this](Duration time) { return wait(time); });
	return insist("data ports", [this] { return connect_corridor(); });
}

// All that packets do not wait for.
Result<> Daemon::open_parts()
{
	for (;;) {
		auto opened = open_records();
		if (opened)
			break;
		const Error &error = opened.error();
		if (is_stopping_ || is_for_a_person(error))
			return opened;
		is_quarantined_ = !store_ && error.kind == ErrorKind::corrupt;
		close_listener(loop_, std::move(local_api_));
		serve_without_records(error.what);
		if (is_quarantined_)
			return {};
		if (!wait(unfinished_.failed("records", error.what)))
			return stopped();
	}
	unfinished_.done("records");
	open_observer();
	for (auto *listener : {&api_, &local_api_}) // that said why there were none
		close_listener(loop_, std::move(*listener));
	join_fabrics();
	share_grants();
	wait_for_witnesses();
	catch_up();
	if (is_stopping_)
		return stopped();
	if (membership_)
		open_control_plane();
	const auto opened = open_api();
	if (is_stopping_)
		return stopped();
	connect_rest();
	if (membership_)
		watch_seeds(loop_, *membership_, files_, config_, [this](const Rift &rift) {
			if (!rift.what.empty())
				log::warning(rift.what);
			membership_->tell_rift(rift.what, rift.is_fault);
		});
	is_serving_ = true;
	open_admin_listener();
	if (opened || insist("API", [this] { return open_api(); }))
		(void)loop_.post([this] { tell_systemd(); });
	return {};
}

void Daemon::tell_systemd()
{
	notify_.alive(clock_.now());
	const std::string unfinished = unfinished_.summary();
	const std::string missing = missing_of(config_.dataplane, control_.facts());
	if (is_quarantined_)
		notify_.status("the records are damaged; the last policy is active");
	else if (!unfinished.empty())
		notify_.status(text("the last policy is active; ", unfinished));
	else if (!missing.empty())
		notify_.status("waiting: " + missing);
	else
		notify_.status(is_serving_ ? "serving" : "the last policy is active; opening the records");
	if (api_ || !unfinished.empty())
		notify_.ready();
}

Result<Listeners> Daemon::find_listeners() const
{
	const auto management = management_address(config_.management_interface);
	return management ? listeners_of(config_, *management) : tl::unexpected(management.error());
}

void Daemon::open_metrics()
{
	if (metrics_ || is_stopping_ || clock_.now() < metrics_due_)
		return;
	auto listeners = find_listeners();
	if (!listeners && config_.metrics.bind)
		listeners = listeners_of(config_, std::nullopt); // it has an address of its own
	const auto answer = [this](const std::string &path) { return node_.answer_http(path); };
	auto metrics =
		listeners ? HttpServer::start(listeners->metrics, answer) : tl::unexpected(listeners.error());
	if (!metrics) {
		metrics_due_ = clock_.now() + unfinished_.failed("metrics", metrics.error().what);
		return;
	}
	metrics_.emplace(std::move(*metrics));
	unfinished_.done("metrics");
}

api::TlsOptions Daemon::tls_options(const Listeners &listeners) const
{
	const HttpConfig &http = config_.http;
	return {.directory = http.tls_directory,
		.certificate_path = http.certificate_path,
		.key_path = http.key_path,
		.ca_path = http.ca_path,
		.names = listeners.tls_names,
		.now_s = agreed_ms() / 1000};
}

Result<> Daemon::open_api()
{
	const auto listeners = find_listeners();
	auto opened = listeners ? start_api(*listeners) : tl::unexpected(listeners.error());
	if (!opened && !is_stopping_)
		open_local_listener();
	return opened;
}

api::Services Daemon::services(const std::string &external_url)
{
	api::Services made{.store = *store_,
			   .identity = *identity_,
			   .appliance = *appliance_,
			   .policies = policies_,
			   .sealing = sealing_,
			   .now_ms = [this] { return agreed_ms(); },
			   .tls_directory = config_.http.tls_directory,
			   .external_url = external_url,
			   .policy_body_bytes = std::size_t{config_.policy_body_max_mib} << 20,
			   .cluster = membership_.get()};
	add_distribution(made);
	add_gossip(made);
	return made;
}

api::ServerOptions Daemon::server_options()
{
	api::ServerOptions options;
	options.unix_socket = config_.paths.socket;
	options.on_exchange = [this](const api::Exchange &exchange) {
		tally_.on_exchange(exchange);
		if (log::is_written(log::Level::debug))
			log::debug(text("api: ", exchange.method, ' ', exchange.route, ": ", exchange.status,
					" after ", std::llround(exchange.seconds * 1000), " ms"));
	};
	options.on_auth = [this](const api::AuthOutcome &outcome) { tally_.on_auth(outcome); };
	options.cluster = membership_.get();
	options.passes_requests = config_.passes_requests;
	options.limits.policy_body_bytes = std::size_t{config_.policy_body_max_mib} << 20;
	return options;
}

Result<> Daemon::start_api(const Listeners &listeners)
{
	const auto material =
		patiently([&] { return api::prepare_tls(tls_options(listeners), *store_, sealing_); });
	if (!material)
		return tl::unexpected(material.error());
	services_.emplace(services(listeners.external_url));
	api::ServerOptions options = server_options();
	options.bind = listeners.http;
	options.certificate_path = material->certificate_path;
	options.key_path = material->key_path;
	options.renew_certificate = [this, listeners] {
		return api::renew_tls(tls_options(listeners), *store_, sealing_);
	};
	if (local_api_)
		options.unix_socket.clear();
	auto server = start_server(options, api::all_routes(*services_));
	if (!server)
		return tl::unexpected(server.error());
	api_ = std::move(*server);
	unfinished_.done("local socket");
	serve_other_nodes(*api_);
	log::info(text("serving ", listeners.external_url, ", ", config_.paths.socket, " and http://",
		       format_endpoint(listeners.metrics), "/metrics"));
	return {};
}

// For who is on this machine, and for what other members pass on.
void Daemon::open_local_listener()
{
	if (local_api_)
		return;
	local_services_.emplace(services(""));
	auto server = start_server(server_options(), api::all_routes(*local_services_));
	if (!server) {
		(void)unfinished_.failed("local socket", server.error().what);
		return;
	}
	unfinished_.done("local socket");
	local_api_ = std::move(*server);
	serve_other_nodes(*local_api_);
}

} // namespace neuwerk::daemon
