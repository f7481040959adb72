// Listens for data planes on a control plane or a relay.
#pragma once

#include "controller/config/config.h"
#include "controller/component/metrics_page.h"
#include "controller/modes/distribution/fault.h"
#include "cluster/distribution/stream/stream.h"

#include <memory>
#include <string>

namespace neuwerk::daemon {

// Without configured files, a node uses its certificate from the cluster CA in `data_directory`.
[[nodiscard]] distribution::TlsPaths tls_paths_of(const StreamTlsConfig &tls,
						  const std::string &data_directory);
// Returns, for example, " ends at TIME" for a certificate that is invalid or ends soon, and otherwise
// nothing.
[[nodiscard]] std::string validity_warning(const v1::CertificateValidity &validity, std::int64_t now_ms);
// Returns a warning if the certificate is unreadable, invalid or about to expire, and otherwise "".
[[nodiscard]] std::string certificate_warning(const distribution::TlsPaths &tls, std::int64_t now_ms);

class StreamListener {
public:
	static constexpr Duration tick_period = std::chrono::milliseconds(50);

	StreamListener(const StreamListenerConfig &config, distribution::TlsPaths tls, const Clock &clock,
		       const std::string &version);

	// Call it from one thread. It opens the port once the address and the certificate are available.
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
