// Sweeps, refreshes, saves and shares the grants on a background thread.
#pragma once

#include "dataplane/shared_memory.h"
#include "features/dns/grant_sharing.h"
#include "features/dns/proxy/journal.h"
#include "features/dns/server.h"
#include "features/dns/zone_gateways.h"
#include "telemetry/events/event_feed.h"

namespace neuwerk::daemon {

struct Context;

// Reads the flow table and the connections of neuwerk-proxy. The result is ascending. The flows that have
// ended are appended to `closed`.
[[nodiscard]] std::vector<names::Contact> open_contacts(const dataplane::SharedMemory &memory,
							const names::RemoteFilter &is_wanted = {},
							std::vector<names::Contact> *closed = nullptr);

// Returns the seconds that convert the times of a Grant to Unix time.
[[nodiscard]] std::int64_t wall_lead_s(const Context &context);

// Safe from every thread.
class GrantMaintenance {
public:
	GrantMaintenance(Context &context, names::Grants &grants, GrantSharing &sharing, ZoneGateways &zone,
			 DnsServer &server);

	void restore(); // loads the saved grants, which then wait for the first policy
	// Does nothing before the first policy, because a snapshot would lack the restored grants. Call it
	// again while it returns false.
	[[nodiscard]] bool start();
	void stop();
	// Appends new and extended grants to the journal, and queues this node's own for sharing.
	void flush_updates();
	[[nodiscard]] std::vector<std::string> warnings() const;

private:
	void run(const std::stop_token &stop);
	void sweep();
	void log_problems();
	void note_saved(const Result<> &saved);

	const Context &context_;
	const dataplane::SharedMemory memory_;
	names::Grants &grants_;
	GrantSharing &sharing_;
	ZoneGateways &zone_;
	DnsServer &server_;
	names::Journal journal_;

	mutable std::mutex mutex_;
	std::string file_fault_, eviction_warning_;
	std::set<names::Contact> proxied_; // since the last sweep
	// Only the background thread uses these three.
	std::string logged_problems_;
	std::uint64_t evicted_count_ = 0;
	Instant evicted_at_{};
	std::once_flag started_;
	telemetry::Subscription subscription_;
	std::jthread thread_; // last, because it uses the other members
};

} // namespace neuwerk::daemon
