// Runs this node as a data plane, whose policy comes from the stream or its cache.
#pragma once

#include "controller/policy/policy_component.h"
#include "controller/modes/distribution/enrolled_certificate.h"

#include <memory>
#include <mutex>
#include <optional>

namespace neuwerk::daemon {

class NamedSets;

// Safe from every thread.
class Subscription {
public:
	static constexpr Duration tick_period = std::chrono::milliseconds(100);

	struct Dependencies {
		const Config &config;
		Files &files;
		Policies &policies;
		const Clock &clock;
		std::function<std::int64_t()> now_ms; // Unix time
		std::function<distribution::Vitals()> vitals;
		std::string version; // of this program
		NamedSets &sets;
		std::function<void(const v1::HistoryQuery &)> on_query;
	};
	// Enforces the cached policy, or else the boot policy. Do not call it from a task of the control
	// loop.
	explicit Subscription(Dependencies deps);
	~Subscription();
	void stop();

	struct Health {
		bool has_config, is_draining;
		std::string fault;   // it is not ready
		std::string warning; // for the operator
	};
	[[nodiscard]] Health health() const;
	[[nodiscard]] distribution::SubscriberStatus status() const;
	[[nodiscard]] const std::string &node_id() const
	{
		return node_.node_id();
	}
	void add_metrics(MetricsPage &page) const;
	void report_observations(v1::Observations observations);
	void report_lost_name(v1::Release release, std::string name);
	void request_intermediate(std::string request);
	void report_interception(std::string ca_fingerprint, std::string fault);

private:
	[[nodiscard]] v1::NodeFacts describe_node() const;
	[[nodiscard]] std::vector<std::string> find_parents();
	[[nodiscard]] Result<> enforce(const v1::Manifest &manifest,
				       const distribution::Content &content) const;
	void enforce_boot_policy() const;
	[[nodiscard]] distribution::Vitals vitals() const;
	void notice_new_certificates();
	void replace_lists(const distribution::SignedLists &next) const;
	void expire_scopes();
	void tick();

	const Dependencies deps_;
	const SubscriptionConfig &config_;
	const distribution::TlsPaths tls_;
	const v1::NodeFacts node_;
	LoopThread thread_; // outlives the uplink, which posts to it
	std::unique_ptr<distribution::StreamClient> uplink_;
	std::optional<StreamListener> relay_;
	std::optional<distribution::Subscriber> subscriber_;
	std::optional<EnrolledCertificate> certificate_;
	std::vector<std::string> parents_; // from the last DNS lookup
	std::map<std::string, distribution::ServiceRank> parent_ranks_;
	std::optional<std::string> tls_files_; // their content at the last tick, while there is no stream
	Instant scopes_current_at_ = deps_.clock.now();
	Fault name_fault_, stream_fault_, reload_fault_;
	mutable std::mutex mutex_;
	distribution::SubscriberStatus status_; // under mutex_
};

} // namespace neuwerk::daemon
