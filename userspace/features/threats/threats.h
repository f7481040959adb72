// Turns the DNS queries and new flows that go to an entry of a threat feed into findings.
//
// The event handlers test one bit of the set tables. Only a hit reaches the queue, from which a thread looks
// up the entries.
#pragma once

#include "base/loop_thread.h"
#include "features/feeds/feeds.h"
#include "features/threats/finding_table.h"
#include "features/threats/routes_threats.h"
#include "telemetry/events/event_feed.h"
#include "dataplane/events/traffic_event.h"

namespace neuwerk::daemon {

class Dns;
class Status;

class Threats final : public Component, public api::ThreatSource {
public:
	using Dependencies = Needs<ClusterNode, NamedSets, Feeds, Dns, Status>;
	static constexpr Duration tick_period = std::chrono::milliseconds(500),
				  save_period = std::chrono::seconds(10);
	static constexpr std::size_t queue_limit_count = 8192; // different contacts in one period
	static constexpr std::uint32_t backfill_limit_count = 10'000;
	static constexpr int findings_format = 1;

	Threats(Context &context, ClusterNode &cluster, NamedSets &sets, Feeds &feeds, Dns &dns,
		Status &status);

	Result<> start(Phase phase) override;
	void stop() override;
	void add_routes(api::Routes &routes, api::Services &services) override;
	void add_metrics(MetricsPage &page) const override;

	[[nodiscard]] boost::json::array findings(const api::ThreatQuery &query) const override;
	[[nodiscard]] boost::json::object feed_status() const override;

private:
	struct Contact {
		std::string name;                   // may be empty
		std::optional<Address> destination; // none for a query
		std::uint8_t protocol = 0;
		std::uint16_t port = 0;
		std::string group;
		Address client;

		auto operator<=>(const Contact &) const = default;
	};
	void check(const dataplane::TrafficEvent &event, std::uint64_t count);
	void enqueue(Contact contact, std::uint64_t count);
	[[nodiscard]] std::string group_of(const Contact &contact) const;
	[[nodiscard]] std::vector<threats::Sighting> sightings_of(const Contact &contact) const;
	void record(const threats::Sighting &sighting, const api::ThreatQuery &settings);
	void backfill(const api::ThreatQuery &settings);
	void add_feed_metrics(MetricsPage &page) const;
	void tick();
	void save();
	[[nodiscard]] std::string path() const;

	Context &context_;
	ClusterNode &cluster_;
	NamedSets &sets_;
	Feeds &feeds_;
	const Dns &dns_;
	Status &status_;
	// These four belong to the thread.
	std::string backfilled_; // the digests of the threat feeds
	api::ThreatQuery settings_;
	Instant save_due_{};
	bool is_saved_ = true;
	std::atomic<bool> have_settings_changed_ = true;
	std::shared_ptr<state::Store::Watch> settings_watch_;

	mutable std::mutex queue_mutex_; // for the next two members
	std::map<Contact, std::uint64_t> queue_;
	std::uint64_t dropped_count_ = 0;
	mutable std::mutex mutex_; // for the next four members
	threats::FindingTable table_;
	std::map<std::array<std::string, 5>, std::array<std::uint64_t, 2>>
		matches_; // by labels: all, and alertable
	std::uint64_t backfill_count_ = 0;
	Duration backfill_time_{};
	std::optional<LoopThread> thread_;
	telemetry::Subscriptions subscriptions_;
};

} // namespace neuwerk::daemon
