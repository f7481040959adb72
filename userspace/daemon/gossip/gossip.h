// Front door of gossip/: this node in its fabrics. docs/internals/fabric.md has the picture.
//
//   restore ─► blocks of before are in XDP     join ─► a Link for each fabric     drain, stop ─► it has left
#pragma once

#include "api/api.h"
#include "daemon/config/config.h"
#include "daemon/diagnosis/metrics_page.h"
#include "dataplane/corridor.h"

namespace neuwerk::daemon {

class Gossip : public api::Fabrics {
public:
	struct Parts {
		const Config &config;
		Files &files;
		std::function<std::int64_t()> now_ms;
		std::function<Result<>(std::span<const dataplane::Block>)> set_blocks;
		std::string release;
	};
	struct Records { // they outlive stop()
		state::Store &store;
		crypto::SealingKey sealing;
		identity::Identity &identity;
		std::string node_id;
		api::Cluster *cluster; // nullptr: standalone
	};
	struct Health {
		std::string name; // of the check
		bool is_ok;
		std::string warning;
	};

	[[nodiscard]] static std::unique_ptr<Gossip> restore(Parts parts);
	// Once, before all that follows, which is safe from every thread.
	virtual void join(Records records) = 0;

	// As Identity::authenticate, with sessions and with what events have revoked.
	[[nodiscard]] virtual Result<identity::Subject>
	authenticate(const identity::Credentials &credentials) = 0;
	[[nodiscard]] virtual api::StateRouting routing() = 0;
	// It answers what others route here, and outlives stop().
	virtual void serve_routed(api::Server &server) = 0;

	// DNS grants to and from the members of this zone, in the fabric of dns.fabric; 15 KiB at most.
	[[nodiscard]] virtual Result<> tell_grants(const std::string &grants, Duration life) = 0;
	[[nodiscard]] virtual std::vector<std::string> hear_grants() = 0;

	[[nodiscard]] virtual std::vector<Health> health() const = 0;
	virtual void add_metrics(MetricsPage &page) const = 0;

	virtual void drain() = 0; // no request waits for another member any more
	virtual void stop() = 0;
};

} // namespace neuwerk::daemon
