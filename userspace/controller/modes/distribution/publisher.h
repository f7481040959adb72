// Signs the stored policy and offers it to this member's data planes. Every member publishes, so a change of
// the leader does not affect them.
#pragma once

#include "api/http/cluster.h"
#include "controller/modes/distribution/named_secrets.h"
#include "controller/policy/policy_component.h"
#include "controller/modes/distribution/fleet_records.h"
#include "base/loop_thread.h"
#include "controller/modes/distribution/stream_listener.h"

#include <atomic>
#include <memory>
#include <vector>

namespace neuwerk::daemon {

class NamedSets;

// The references outlive the control plane.
struct ControlPlaneDependencies {
	const Config &config;
	state::Store &store;
	api::Cluster &cluster;
	Policies &policies;
	const Clock &clock;
	std::function<std::int64_t()> now_ms; // Unix time
	crypto::SealingKey sealing;
	std::string cluster_id;
	std::uint64_t epoch;
	std::string version; // of this program
	const NamedSets &sets;
};

class Publisher {
public:
	// A bundle is signed again each day.
	static constexpr std::int64_t day_ms = 86'400'000, validity_days = 30;
	static constexpr Duration leader_timeout = std::chrono::seconds(15); // then this member is cut off
	static constexpr Duration retry_period = std::chrono::seconds(1),
				  certificate_period = std::chrono::seconds(1);

	// A node behind a relay refuses lists that were signed before its own.
	static constexpr Duration lists_signature_period = std::chrono::seconds(60);

	Publisher(const ControlPlaneDependencies &deps, FleetRecords &records);
	void stop()
	{
		thread_.stop();
	}

	[[nodiscard]] const StreamListener &listener() const
	{
		return listener_;
	}
	[[nodiscard]] distribution::Distributor &distributor()
	{
		return listener_.distributor;
	}
	// Data planes get those that their policies name. Safe from every thread.
	void offer_secrets(const v1::InjectedSecrets &secrets)
	{
		secrets_.set_stored(secrets);
	}
	[[nodiscard]] std::string fault() const; // why data planes are not served; empty: they are
	[[nodiscard]] std::string warning() const;

private:
	using SharedPayload = std::shared_ptr<const distribution::Payload>;

	void tick();
	[[nodiscard]] Result<> publish();
	void publish_lists();
	void read_certificate();
	[[nodiscard]] Result<> publish_trust(const crypto::SigningKey &key);
	[[nodiscard]] Result<crypto::SigningKey> signing_key();
	[[nodiscard]] Result<SharedPayload> payload_of(const Published &now, const PolicyRecord &record,
						       const crypto::SigningKey &key,
						       std::uint64_t stable_hash = 0);

	const ControlPlaneDependencies &deps_;
	FleetRecords &records_;
	const distribution::TlsPaths tls_;
	StreamListener listener_;
	NamedSecrets secrets_{records_, listener_.distributor};
	distribution::Offer offer_;
	v1::Welcome welcome_;
	std::int64_t valid_until_ms_ = 0;
	Instant publish_due_{}, cut_off_at_{}, certificate_due_{};
	std::string tls_key_; // public
	std::string trust_;   // the last list that was offered, without its index
	std::string private_key_;
	std::map<sets::ListKind, std::pair<sets::Lists, Instant>> offered_lists_; // and until when
	Fault fault_, certificate_fault_, role_warning_;
	std::atomic<bool> has_changes_ = true;
	std::vector<std::shared_ptr<state::Store::Watch>> watches_;
	LoopThread thread_; // last: it uses the rest
};

} // namespace neuwerk::daemon
