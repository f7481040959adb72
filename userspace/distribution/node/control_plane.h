// Manages the data planes of a cluster. Every member reports all of them and can lead a roll-out. Only
// members with cluster.control_plane serve streams.
#pragma once

#include "distribution/node/rollout_driver.h"

#include <optional>

namespace neuwerk::daemon {

inline constexpr const char *own_fleet_path = "/api/v1/cluster/fleet"; // Members request it from each other.

struct RolloutRequest {
	std::vector<std::string> canaries;
	std::vector<std::uint32_t> waves;
	std::optional<std::uint32_t> soak_s, timeout_s, max_failures, max_denied_percent; // nullopt: default
};

struct FleetStatus {
	GatheredFleet all;
	Published published;
	std::string waiting; // what the current stage of a roll-out waits for
};

// Safe from every thread. Calls may block.
class ControlPlane {
public:
	explicit ControlPlane(ControlPlaneDependencies deps);

	[[nodiscard]] Result<FleetStatus> status() const; // from all members that answer
	[[nodiscard]] v1::Fleet own_fleet() const;
	[[nodiscard]] Result<std::string> document() const; // YAML, as data planes receive it
	[[nodiscard]] Result<Published> published_with_hash() const;
	[[nodiscard]] std::string public_key() const; // empty: none was needed yet

	// The next four run on the leader. stage() makes `write` a staged roll-out.
	[[nodiscard]] Result<> stage(const RolloutRequest &rollout, PolicyWrite &write);
	[[nodiscard]] Result<PolicyWritten> roll_back(const std::string &author, const std::string &request);
	// Forces the current revision on data planes that have a newer one.
	[[nodiscard]] Result<> overrule(state::Session &session);
	[[nodiscard]] Result<> direct(state::Session &session, Directive directive,
				      const std::string &node_id, bool is_set);

	[[nodiscard]] const Publisher *publisher() const // null: this member serves no streams
	{
		return publisher_.get();
	}
	// Ends its threads; questions are still answered.
	void stop();

private:
	[[nodiscard]] GatheredFleet gather() const;

	const ControlPlaneDependencies deps_;
	FleetRecords records_;
	const std::unique_ptr<Publisher> publisher_;
	RolloutDriver rollouts_;
};

} // namespace neuwerk::daemon
