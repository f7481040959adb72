// Opens the probe listener, adds the balancer's addresses, and retries both.
#include "features/balancer/balancer.h"

#include "api/http/server.h"
#include "base/helper/helper.h"
#include "controller/component/metrics_page.h"
#include "controller/host/host.h"
#include "features/balancer/balancer_config.h"
#include "features/balancer/loopback_addresses.h"
#include "features/status/status.h"

namespace neuwerk::daemon {

namespace {

constexpr Duration repair_period = std::chrono::seconds(1);
constexpr const char *probe_path = "/ready/dataplane";
constexpr api::ServerLimits probe_limits{.body_bytes = 1024,
					 .connection_count = 256,
					 .worker_count = 2,
					 .header = std::chrono::seconds(5),
					 .body = std::chrono::seconds(5),
					 .idle = std::chrono::seconds(15)};

// The data ports drop other sources, but the management interface has no filter.
bool may_probe(const BalancerConfig &config, std::string_view peer)
{
	const auto address = parse_address(peer.substr(0, peer.find('%')));
	return address && (address->is_loopback() ||
			   std::ranges::any_of(config.probe_sources, [&](const Network &source) {
				   return source.contains(*address);
			   }));
}

Result<> check_balancer(const Config &config)
{
	const Facts ports = facts_of(config.dataplane).value_or(Facts());
	for (const Address &address : config.of<BalancerAddresses>().all)
		NW_TRY(check_balancer_address(address, ports));
	return {};
}

} // namespace

const ConfigSection Balancer::config_section{balancer_keys, check_balancer};

Balancer::Balancer(Context &context, Status &status) : context_(context), status_(status) {}

Balancer::~Balancer() = default;

Result<> Balancer::start(Phase phase)
{
	const Config &config = context_.config;
	if (config.dataplane.ports.empty())
		return {};
	if (phase == Phase::restore) // This also removes the addresses of an earlier configuration.
		keep_addresses();
	if (phase == Phase::enforce &&
	    (config.of<BalancerConfig>().probe_port != 0 || !config.of<BalancerAddresses>().all.empty())) {
		repair();
		context_.loop.every(repair_period, [this] { repair(); });
	}
	return {};
}

void Balancer::stop()
{
	if (listener_)
		listener_->stop();
}

// A network manager may remove addresses that it does not know.
void Balancer::repair()
{
	if (context_.startup.is_stopping)
		return;
	if (!context_.config.of<BalancerAddresses>().all.empty())
		keep_addresses();
	if (!listener_ && context_.config.of<BalancerConfig>().probe_port != 0)
		context_.startup.pending.report("probe port", open_listener());
}

void Balancer::keep_addresses()
{
	const Result<> kept = helper::call(helper::KeepBalancerAddresses{});
	if (!context_.config.of<BalancerAddresses>().all.empty())
		context_.startup.pending.report("balancer", kept);
	else if (!kept) // The next start tries again.
		log::warning(kept.error().what);
}

Result<> Balancer::open_listener()
{
	const auto &config = context_.config.of<BalancerConfig>();
	const Address any = are_ipv4(config.probe_sources) ? Address() : Address(Address::Bytes{});
	api::Route route{api::Method::get, api::any_path, api::Access::open, api::Reads::no_body};
	route.handle = [this](const api::Call &call) { return answer(call.request); };
	return api::Server::start({.bind = Endpoint{any, config.probe_port},
				   .limits = probe_limits,
				   .is_plain = true,
				   .is_for_metrics = true},
				  {route}, api::Authenticate())
		.transform([this](std::unique_ptr<api::Server> server) { listener_ = std::move(server); });
}

// The details of the checks name interfaces, addresses and peers, so a probe gets none of them.
api::Response Balancer::answer(const api::Request &request)
{
	if (!may_probe(context_.config.of<BalancerConfig>(), request.peer))
		return api::error_response(403, "forbidden");
	if (request.path != probe_path)
		return api::error_response(404, "not found");
	const bool is_ready = status_.monitor().answer_http(probe_path).status == 200;
	(is_ready ? ready_count_ : not_ready_count_)++;
	return {is_ready ? 200 : 503, is_ready ? R"({"ready":true})" : R"({"ready":false})"};
}

void Balancer::add_metrics(MetricsPage &page) const
{
	if (context_.config.of<BalancerConfig>().probe_port == 0)
		return;
	page.family("balancer_probes_total", MetricType::counter, "Probes that the probe port has answered.");
	page.add(static_cast<double>(ready_count_), {{"result", "ready"}});
	page.add(static_cast<double>(not_ready_count_), {{"result", "not_ready"}});
}

} // namespace neuwerk::daemon
