// Opens the port for data planes, and reports its metrics.
#include "controller/modes/distribution/stream_listener.h"

#include "base/text.h"
#include "base/timestamps.h"
#include "cluster/pki/certificate_renewal.h"

namespace neuwerk::daemon {

distribution::TlsPaths tls_paths_of(const StreamTlsConfig &tls, const std::string &data_directory)
{
	if (!tls.certificate.empty())
		return {tls.certificate, tls.key, tls.ca};
	return {data_directory + "/tls/node.crt", data_directory + "/tls/node.key",
		data_directory + "/tls/ca.crt"};
}

std::string validity_warning(const v1::CertificateValidity &validity, std::int64_t now_ms)
{
	const std::int64_t now_s = now_ms / 1000, from_s = validity.from_s(), until_s = validity.until_s();
	if (now_s < from_s)
		return text(" begins at ", format_time_s(from_s), ": is the clock right?");
	if (until_s - now_s < std::min(cluster::expiry_warning_s, (until_s - from_s) / 6))
		return text(now_s > until_s ? " ended at " : " ends at ", format_time_s(until_s));
	return {};
}

std::string certificate_warning(const distribution::TlsPaths &tls, std::int64_t now_ms)
{
	const auto identity = distribution::read_identity(tls);
	if (!identity)
		return identity.error().what;
	const std::string warning = validity_warning(identity->validity, now_ms);
	return warning.empty() ? "" : tls.certificate + warning;
}

StreamListener::StreamListener(const StreamListenerConfig &config, distribution::TlsPaths tls,
			       const Clock &clock, const std::string &version)
    : distributor(clock, {.version = version,
			  .skew = config.serves_previous_minor ? distribution::SkewPolicy::n_minus_1
							       : distribution::SkewPolicy::same_minor,
			  .requires_node_uri = config.requires_node_uri}),
      bind_(config.bind), tls_(std::move(tls)), clock_(clock)
{
}

void StreamListener::tick()
{
	constexpr Duration open_retry = std::chrono::seconds(2);
	distributor.tick();
	if (server_ || clock_.now() < open_due_)
		return;
	open_due_ = clock_.now() + open_retry;
	auto server = distribution::StreamServer::open(bind_, tls_, distributor);
	fault_.set(server);
	if (!server)
		return;
	server_ = std::move(*server);
	log::info("distribution: serving data planes on " + format_endpoint(bind_));
}

void StreamListener::add_metrics(MetricsPage &page) const
{
	distribution::DistributorNumbers numbers = distributor.numbers();
	page.gauge("dist_streams", static_cast<double>(numbers.streams),
		   "Data planes with a stream to this node.");
	page.gauge("dist_stale_nodes", static_cast<double>(numbers.stale_nodes),
		   "Data planes seen within the last day that no longer report.");
	page.gauge("dist_push_seconds", std::chrono::duration<double>(numbers.last_push).count(),
		   "From the last change until every stream had answered.");
	page.counter("dist_bundles_sent_total", numbers.bundles_sent, "Bundles sent to data planes.");
	page.counter("dist_bundle_bytes_total", numbers.bytes_sent, "Bytes of bundles sent to data planes.");
	page.family("dist_nacks_total", MetricType::counter, "Bundles that data planes refused.");
	for (const std::string_view code : distribution::code::all)
		page.add(static_cast<double>(numbers.refusals[code]), {{"code", std::string(code)}});
	page.family("dist_rejections_total", MetricType::counter, "Streams that this node refused or ended.");
	for (const auto &[status, count] : numbers.rejections)
		page.add(static_cast<double>(count), {{"status", std::string(status)}});
}

} // namespace neuwerk::daemon
