// Learns the certificate of a server by a handshake of the proxy's own, and caches the result.
#pragma once

#include "proxy/engine.h"

#include <map>
#include <mutex>

namespace neuwerk::proxy {

class Worker;

struct ProbeResult {
	std::shared_ptr<const inspection::ServerCertificate> certificate = {}; // null if the probe failed
	bool is_tls13 = false;
	std::string problem = {};
};

// Safe from every thread.
class Probes {
public:
	static constexpr std::size_t cache_limit_count = 4096, running_limit_count = 256;
	static constexpr std::size_t waiter_limit_count = 16384; // of one probe
	static constexpr auto probe_timeout = std::chrono::seconds(5);
	static constexpr auto success_lifetime = std::chrono::minutes(5);
	static constexpr auto failure_lifetime = std::chrono::seconds(5);

	using Done = std::function<void(ProbeResult)>;
	// A new probe runs on `worker`. `done` may be called before this returns.
	// With an `authority`, the probe asks the parent proxy for it.
	void ask(Worker &worker, const inspection::Connection &connection,
		 std::optional<std::string> authority, Done done);

private:
	class Probe;
	// The key has the Egress, because a server may accept only some external addresses.
	using Key = std::tuple<Address, std::uint16_t, std::string, std::optional<std::string>, Egress>;
	struct Cached {
		ProbeResult result;
		Instant expires_at;
	};
	void complete(const Key &key, const ProbeResult &result, Instant now);

	std::mutex mutex_; // for the members below
	std::map<Key, Cached> cache_;
	std::map<Key, std::vector<Done>> running_;
};

} // namespace neuwerk::proxy
