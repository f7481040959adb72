// Manages the data planes of a cluster. Every member reports all of them and can lead a roll-out. Only
// members with cluster.control_plane serve streams.
#pragma once

#include "controller/modes/distribution/fleet_monitor.h"
#include "controller/modes/distribution/rollout_driver.h"

#include <optional>

namespace neuwerk::daemon {

inline constexpr const char *own_fleet_path = "/api/v1/cluster/fleet"; // Members request it from each other.
inline constexpr std::string_view unreachable_warning =
	"some data planes cannot receive this revision now: see `neuwerkctl config progress`";

struct RolloutRequest {
	std::vector<std::string> canaries;
	std::vector<std::uint32_t> waves;
	std::optional<std::uint32_t> soak_s, timeout_s, max_failures, max_denied_percent; // nullopt: default
};

struct FleetStatus {
	GatheredFleet all;
	Published published;
	StageWait waiting;
};

// Safe from every thread. Calls may block.
class ControlPlane {
public:
	static constexpr Duration late_adoption_timeout = 2 * KnownNodes::reconnect_timeout;

	explicit ControlPlane(ControlPlaneDependencies deps);

	[[nodiscard]] bool is_rolling_out() const
	{
		return records_.published().value_or(Published()).is_rolling_out();
	}
	[[nodiscard]] Result<FleetStatus> status() const; // from all members that answer
	// For the part `answer`, both send `target` as a HistoryQuery and wait for the data planes.
	[[nodiscard]] v1::Fleet own_fleet(std::optional<distribution::ObservedPart> part,
					  const std::string &target) const;
	[[nodiscard]] GatheredFleet gather(std::optional<distribution::ObservedPart> part = {},
					   const std::string &target = {}) const;
	// Returns the status as soon as no delivery is pending, or after `timeout`.
	[[nodiscard]] Result<FleetStatus> await_delivery(Duration timeout) const;
	// Refuses a write that would bypass a roll-out by accident. Otherwise it returns warnings.
	[[nodiscard]] Result<std::vector<std::string>> review(const PolicyWrite &write) const;
	[[nodiscard]] Result<std::string> document() const; // YAML, as data planes receive it
	[[nodiscard]] Result<Published> published_with_hash() const;
	[[nodiscard]] std::string public_key() const; // empty: none was needed yet

	// The next functions run on the leader. stage() makes `write` a staged roll-out.
	[[nodiscard]] Result<> stage(const RolloutRequest &rollout, PolicyWrite &write);
	[[nodiscard]] Result<PolicyWritten> roll_back(const std::string &author, const std::string &request);
	// Forces the current revision on data planes that have a newer one.
	[[nodiscard]] Result<> overrule(state::Session &session);
	[[nodiscard]] Result<std::string> rotate_signing_key(state::Session &session); // the new public key
	// Takes over the data planes of an earlier installation.
	[[nodiscard]] Result<> adopt(const std::string &author);
	// Adopts such data planes if none was adopted before, and returns whether it did. If no data plane is
	// known yet, this also applies to those that connect within late_adoption_timeout.
	[[nodiscard]] bool adopt_for_push(const std::string &author, bool is_repetition = false);
	[[nodiscard]] Result<> promote(const std::string &author); // passes the current stage
	[[nodiscard]] Result<> forget(const std::string &author, const std::string &node_id);
	[[nodiscard]] Result<> direct(state::Session &session, Directive directive,
				      const std::string &node_id, bool is_set);

	[[nodiscard]] Publisher *publisher() const // null: this member serves no streams
	{
		return publisher_.get();
	}
	[[nodiscard]] distribution::Distributor *distributor() const // null: ditto
	{
		return publisher_ ? &publisher_->distributor() : nullptr;
	}
	[[nodiscard]] const FleetMonitor *monitor() const // null: ditto
	{
		return monitor_.get();
	}
	// Stops its threads. Queries still work.
	void stop();

private:
	const ControlPlaneDependencies deps_;
	FleetRecords records_;
	KnownNodes known_;
	const bool has_served_before_;
	const std::unique_ptr<Publisher> publisher_;
	const std::unique_ptr<FleetMonitor> monitor_;
	RolloutDriver rollouts_;
	std::atomic<Instant> late_adoption_until_ = Instant::min();
	LoopThread late_adoption_; // last: it uses the rest
};

} // namespace neuwerk::daemon
