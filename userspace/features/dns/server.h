// Serves DNS on this host's addresses, and reports the state of the listeners and the upstreams.
#pragma once

#include "features/dns/dns_config.h"
#include "features/dns/redirect.h"
#include "features/dns/sockets/sockets.h"

namespace neuwerk::daemon {

struct DnsAddresses {
	std::vector<Endpoint> listeners;
	policy::Resolvers resolvers;
};
// Combines the configuration with the addresses that the host has now.
[[nodiscard]] DnsAddresses read_dns_addresses(const Config &config);

// Safe from every thread but the proxy's own.
class DnsServer {
public:
	explicit DnsServer(const Config &config) : config_(config) {}

	// Starts the proxy with `dependencies` if it is not running. Call it periodically to retry after a
	// failure.
	void listen(const std::vector<Endpoint> &endpoints,
		    const std::function<names::Service::Dependencies()> &dependencies);
	void stop();

	// Returns the addresses of the listeners, or the reason why clients are not served.
	[[nodiscard]] Result<std::string> listeners() const;
	[[nodiscard]] names::Counts counts() const;
	void refresh(const std::vector<names::Question> &questions);
	// `done` runs on the proxy's thread, or at once with an error if the proxy is not running.
	using Resolved = std::function<void(const Result<names::Probe> &)>;
	void resolve(const names::Question &question, const Address &client, const Resolved &done,
		     names::ProxiedServer server);
	// These two return nullopt if the proxy is not running.
	[[nodiscard]] std::optional<std::string> upstream_problems() const;
	[[nodiscard]] std::optional<names::Probe> probe(const names::Question &question,
							const Address &client) const;

private:
	const Config &config_;
	mutable std::mutex mutex_;
	std::unique_ptr<names::Service> service_;
	std::string listeners_, listener_fault_ = "it is starting";
	bool has_stopped_ = false;
	std::optional<DnsRedirect> redirect_;
};

} // namespace neuwerk::daemon
