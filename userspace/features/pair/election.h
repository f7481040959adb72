// Takes part in the election of the active node: gives keepalived the priority, watches that keepalived runs,
// and corrects the floating addresses where keepalived cannot.
#pragma once

#include "base/loop_thread.h"
#include "features/pair/address_backstop.h"
#include "features/pair/node_faults.h"
#include "features/pair/pair_status.h"
#include "features/pair/policy_lead.h"
#include "features/pair/public_source.h"
#include "features/pair/vrrp_listener.h"
#include "features/status/node_monitor.h"

namespace neuwerk::daemon {

struct Context;

// Runs on the control thread, unless a function says otherwise.
class Election {
public:
	struct Inputs {
		const PairStatus &pair;
		bool is_peer_up = false;  // in the fabric
		bool has_records = false; // The policy and the blocks of the peer have arrived.
		bool is_in_maintenance = false;
		std::string takeover_fault = {}; // why the cloud would send this node no traffic
	};

	Election(Context &context, const PolicyController &policy, NodeMonitor &monitor);

	void start();
	void stop(); // on any other thread
	// Fills in the role, the priority, the faults, the policy and the state of keepalived.
	void update(const Inputs &inputs, v1::PairState &own);

	[[nodiscard]] bool has_state() const
	{
		return rank_.has_state();
	}
	[[nodiscard]] bool can_serve() const
	{
		return priority_ != 0 && rank_.can_serve();
	}
	[[nodiscard]] unsigned fault_weight() const // without the delays of the rank
	{
		return fault_weight_;
	}
	[[nodiscard]] bool hears_master() const;
	// Returns the address of another machine that advertises the pair's router id. Empty: there is none.
	[[nodiscard]] std::string foreign_speaker() const;
	[[nodiscard]] std::string missing_address() const; // that the active node lacks; empty: none

private:
	struct Inspection {
		NodeFaults faults;
		bool has_policy = false;
	};
	struct Heartbeat {
		Instant at{};
		bool is_current = false, has_digest = false;
	};

	void inspect(); // on thread_
	[[nodiscard]] std::optional<api::Response>
	answer_keepalived(const std::string &path); // on any thread
	void follow_ports();
	void listen(const PairStatus &pair, v1::PairState &own, Instant now);
	[[nodiscard]] bool has_floating_address() const;
	[[nodiscard]] std::string policy_identity();
	[[nodiscard]] bool may_take_over(const Inspection &inspection, const Inputs &inputs, Instant now);
	[[nodiscard]] v1::PairState::Keepalived keepalived_state(Instant now) const;
	void write_priority(unsigned priority);
	void guard_addresses(const PairStatus &pair, const v1::PairState &own, bool resigns, Instant now);

	Context &context_;
	const PolicyController &policy_;
	NodeMonitor &monitor_;
	const std::string digest_;
	const bool uses_active_marker_;
	Rank rank_;
	PolicyLeadTracker lead_;
	VrrpListener listener_;
	AddressGuard guard_;
	Resignation resignation_;
	AddressBackstop backstop_;
	PublicSource public_source_; // on thread_, as is the next
	std::string source_fault_;
	std::vector<FloatingAddress> floating_;
	std::vector<std::uint32_t> vrrp_indexes_;
	NodeFaults link_faults_;
	std::string enforced_policy_, write_fault_;
	std::vector<std::uint32_t> peer_sources_; // of its last report; empty: unknown
	Address foreign_speaker_;
	Instant started_{}, master_heard_{}, foreign_heard_{};
	unsigned priority_ = 0, fault_weight_ = 0;
	bool has_booted_ = false, has_started_ = false;

	mutable std::mutex mutex_; // for the members below; the control thread may read ports_ without it
	Facts ports_;
	std::optional<Inspection> inspection_;
	Heartbeat heartbeat_;
	std::optional<Instant> priority_written_;

	LoopThread thread_; // last: it uses the other members
};

} // namespace neuwerk::daemon
