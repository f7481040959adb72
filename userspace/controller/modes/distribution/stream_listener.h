// Listens for data planes on a control plane or a relay.
#pragma once

#include "controller/config/config.h"
#include "controller/component/metrics_page.h"
#include "controller/modes/distribution/fault.h"
#include "cluster/distribution/stream/stream.h"

#include <memory>
#include <string>

namespace neuwerk::daemon {

// Without files of its own a node shows what the cluster's CA has given it, in `data_directory`.
[[nodiscard]] distribution::TlsPaths tls_paths_of(const StreamTlsConfig &tls,
						  const std::string &data_directory);
// Returns, for example, " ends at TIME" for a certificate that is invalid or ends soon, and otherwise
// nothing.
[[nodiscard]] std::string validity_warning(const v1::CertificateValidity &validity, std::int64_t now_ms);
// That the certificate cannot be read, is not valid or ends soon; empty: none of it.
[[nodiscard]] std::string certificate_warning(const distribution::TlsPaths &tls, std::int64_t now_ms);

class StreamListener {
public:
	static constexpr Duration tick_period = std::chrono::milliseconds(50);

	StreamListener(const StreamListenerConfig &config, distribution::TlsPaths tls, const Clock &clock,
		       const std::string &version);

	// For one thread. Opens the port as soon as address and certificate are there.
	void tick();
	[[nodiscard]] std::string fault() const
	{
		return fault_.get();
	}
	void add_metrics(MetricsPage &page) const;

	distribution::Distributor distributor;

private:
	const Endpoint bind_;
	const distribution::TlsPaths tls_;
	const Clock &clock_;
	Instant open_due_{};
	Fault fault_;
	std::unique_ptr<distribution::StreamServer> server_;
};

} // namespace neuwerk::daemon
