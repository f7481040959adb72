// This node as a data plane: its policy comes from the cache and from the stream, never from its own records.
#pragma once

#include "daemon/control/policies.h"
#include "daemon/fleet/enrolled_certificate.h"

#include <memory>
#include <mutex>
#include <optional>

namespace neuwerk::daemon {

// Safe from every thread.
class Subscription {
public:
	static constexpr Duration tick_period = std::chrono::milliseconds(100);

	struct Parts {
		const Config &config;
		Files &files;
		Policies &policies;
		const Clock &clock;
		std::function<std::int64_t()> now_ms; // Unix time
		std::function<distribution::Vitals()> vitals;
		std::string version; // of this program
	};
	// Returns with the cached policy in force, or else the boot policy. Not from a task of the control
	// loop.
	explicit Subscription(Parts parts);
	~Subscription();
	void stop();

	struct Health {
		bool has_config, is_draining;
		std::string fault;   // it is not ready
		std::string warning; // somebody should look
	};
	[[nodiscard]] Health health() const;
	[[nodiscard]] std::string status_json() const;
	void add_metrics(MetricsPage &page) const;

private:
	[[nodiscard]] v1::NodeFacts find_facts() const;
	[[nodiscard]] std::vector<std::string> find_parents();
	[[nodiscard]] Result<> enforce(const v1::Manifest &manifest,
				       const distribution::Content &content) const;
	void enforce_boot_policy() const;
	void notice_new_certificates();
	void tick();
	[[nodiscard]] distribution::SubscriberStatus status() const;

	const Parts parts_;
	const SubscriptionConfig &config_;
	const distribution::TlsPaths tls_;
	const v1::NodeFacts node_;
	LoopThread thread_; // outlives the uplink, which posts to it
	std::unique_ptr<distribution::StreamClient> uplink_;
	std::optional<StreamListener> relay_;
	std::optional<distribution::Subscriber> subscriber_;
	std::optional<EnrolledCertificate> certificate_;
	std::vector<std::string> parents_;     // as DNS last had them
	std::optional<std::string> tls_files_; // their content at the last tick, while there is no stream
	Fault name_fault_, stream_fault_, reload_fault_;
	mutable std::mutex mutex_;
	distribution::SubscriberStatus status_; // under mutex_
};

} // namespace neuwerk::daemon
