// Front door of dns/: names on this node. docs/internals/names.md has the picture.
//
//   made ─► grants of before wait     carry_over ─► they are in XDP     start, listen ─► clients are answered
#pragma once

#include "daemon/config/config.h"
#include "daemon/diagnosis/metrics_page.h"
#include "daemon/dns/redirect.h"
#include "names/journal.h"
#include "names/names.h"

#include <condition_variable>
#include <thread>

namespace neuwerk::names {
class Service;
}

namespace neuwerk::daemon {

// Where DNS is answered, by the addresses that the host has now.
struct DnsPlaces {
	std::vector<Endpoint> listeners;
	policy::Resolvers resolvers;
};
[[nodiscard]] DnsPlaces dns_places_of(const Config &config);

// Safe from every thread. Without dns.upstreams it only keeps the map of grants empty.
class Dns {
public:
	struct Parts {
		const Config &config;
		Files &files;
		const Clock &clock;
		dataplane::SharedMemory memory;
		std::function<std::int64_t()> now_ms; // Unix time
		std::function<void(const names::Denial &)> on_denial;
		std::function<std::vector<Fd>()> take_sockets;              // of the neuwerkd before
		std::function<void(const std::vector<int> &)> keep_sockets; // for the next
	};
	struct Zone { // the other members of it; both outlive stop()
		std::function<Result<>(const std::string &grants, Duration life)> tell;
		std::function<std::vector<std::string>()> hear;
	};

	// dns.cpp
	explicit Dns(Parts parts);
	~Dns();
	[[nodiscard]] bool is_on() const
	{
		return !config_.proxy.upstreams.empty();
	}
	// As Grants::carry_over. No policy: the terms stay.
	[[nodiscard]] Result<> carry_over(const model::Policy *policy,
					  const policy::Surroundings &surroundings, std::uint32_t generation,
					  const std::function<Result<>()> &flip);
	void listen(const std::vector<Endpoint> &endpoints); // again and again; health() says what is missing
	void share_with(Zone zone);
	void stop(); // answers what it was asked, and saves

	// dns_views.cpp; texts are JSON
	struct Health {
		bool is_ok, is_warning;
		std::string detail;
	};
	[[nodiscard]] Health health() const;
	[[nodiscard]] names::Counts counts() const;
	void add_metrics(MetricsPage &page) const;
	[[nodiscard]] std::string cache() const;
	struct GrantFilter {
		std::string name;
		std::optional<Address> address, client;
		std::size_t limit;
	};
	[[nodiscard]] std::string grants(const GrantFilter &filter) const;
	[[nodiscard]] Result<std::string> explain(const std::string &name, const Address &client) const;
	// Asks the proxy as this client would, and waits for the upstreams. Without a proxy only the rules
	// decide.
	[[nodiscard]] Result<names::Probe> probe(const names::Question &question,
						 const Address &client) const;
	[[nodiscard]] std::string expired_grants(const Address &address, const Address &client) const;
	[[nodiscard]] std::string name_of(const Address &address) const; // also if its grant has expired
	void on_denied_packet(const Address &destination);

private:
	[[nodiscard]] std::string upstream_problems() const; // with service_mutex_ held

	// dns_keeping.cpp
	void restore();
	void keep(const std::stop_token &stop);
	void take_news();
	void refresh();
	void log_problems();
	void exchange(const Zone &zone);
	void note(const Result<> &saved);
	[[nodiscard]] std::int64_t wall_lead_s() const;

	const Parts parts_;
	const DnsConfig &config_;
	names::Grants grants_;
	names::Journal journal_;

	mutable std::mutex service_mutex_; // not taken on the service's thread
	std::unique_ptr<names::Service> service_;
	std::string listeners_, listener_fault_ = "it is starting";
	bool has_stopped_ = false;
	std::optional<DnsRedirect> redirect_;

	mutable std::mutex mutex_;
	std::condition_variable_any changed_;
	std::optional<Zone> zone_;
	std::vector<names::Grant> untold_;
	std::string file_fault_, eviction_warning_;
	// Only the keeper's thread uses these three.
	std::string logged_problems_;
	std::uint64_t evicted_count_ = 0;
	Instant evicted_at_{};
	std::jthread keeper_; // last: it uses the others
};

} // namespace neuwerk::daemon
