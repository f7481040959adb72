// Admits the proxy's connections, and reports each connection to a server as a flow of its client.
#pragma once

#include "dataplane/flows/flow_rules.h"
#include "proxy/engine.h"
#include "proxy/quotas.h"
#include "proxy/tcp_traffic.h"

#include <map>
#include <mutex>
#include <optional>

namespace neuwerk::proxy {

using dataplane::FlowRule;

struct FlowRecord {
	model::Packet packet; // the client's first one
	FlowRule rule;
	Endpoint external = {}; // of the proxy's socket
	Instant started = {};
	TcpTraffic traffic = {};
	nw_end_reason end = NW_END_none;
	std::string server_name = {}; // of the first request or of the ClientHello
};

// An admitted connection to a server. Its destructor reports the end, so its socket must still be open.
class Flow {
public:
	Flow(Flows &flows, const model::Packet &packet, const FlowRule &first_rule, const Claim &claim);
	Flow(const Flow &) = delete;
	~Flow();

	void name_server(const std::string &name); // The first name stays.
	void start(int socket);

	// The owner keeps these current.
	FlowRule rule;
	bool is_denied = false, is_orderly = false;

private:
	friend class Flows;
	[[nodiscard]] FlowRecord read(nw_end_reason end) const;

	Flows &flows_;
	Claim claim_;
	FlowRecord record_; // Only its name changes after start(), under the lock.
	int socket_ = -1;
	std::optional<TcpTraffic> traffic_at_reset_; // Our reset clears the counters of the socket.
};

// Safe from every thread.
class Flows {
public:
	explicit Flows(const Dependencies &dependencies);

	// Counts an accepted connection, unless its client has reached its share of them.
	[[nodiscard]] bool add_client(const model::Packet &packet, const Settings &settings);
	void remove_client(const Address &client);
	[[nodiscard]] std::size_t client_count() const;

	// `server` is the parent proxy, if one is used. Fails with resource_exhausted.
	[[nodiscard]] Result<std::unique_ptr<Flow>> admit(const model::Packet &packet, const FlowRule &rule,
							  const Address &source, const Endpoint &server,
							  const Settings &settings);

	// Whether a flow has this source port.
	[[nodiscard]] bool uses_port(const Endpoint &source, const Endpoint &server);

	// Visits the open flows until `take` returns false. It may block.
	void list(const std::function<bool(const FlowRecord &)> &take) const;
	// Resets each connection to a server for which `is_lost` holds. It gets the client's first packet.
	void reset_if(const std::function<bool(int socket, const model::Packet &)> &is_lost);
	void report_shutdown(); // as the end of all open flows

	// Updates usage(), and returns the events for throttled sources. Call it once a second.
	[[nodiscard]] std::vector<nw_event> update_usage();
	[[nodiscard]] dataplane::UsageSnapshot usage() const
	{
		return report_.snapshot();
	}

private:
	friend class Flow;
	[[nodiscard]] std::uint64_t now_ns() const;
	[[nodiscard]] std::uint64_t pool_of(const Address &source, const Endpoint &server) const;
	void count_refusal(dataplane::Resource resource, const model::Packet &packet, std::uint16_t group);

	const Dependencies &deps_;
	const std::uint64_t seed_;
	mutable std::mutex mutex_; // for the members below
	dataplane::FlowUsage clients_{seed_};
	Quotas quotas_{seed_};
	dataplane::UsageReport report_{nullptr};
	std::map<int, Flow *> open_; // by socket
};

} // namespace neuwerk::proxy
