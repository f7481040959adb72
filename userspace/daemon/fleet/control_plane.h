// A member of a cluster towards the data planes. Every member answers for all of them and can lead a
// roll-out; those with cluster.control_plane serve streams.
#pragma once

#include "daemon/fleet/rollout_driver.h"

#include <optional>

namespace neuwerk::daemon {

class ControlPlane final : public api::ControlPlane {
public:
	explicit ControlPlane(ControlPlaneParts parts);

	Result<std::string> nodes() override;
	std::string own_fleet() override;
	Result<std::string> document() override;
	Result<std::string> hash() override;
	Result<std::string> progress() override;
	Result<> stage(const api::RolloutWish &wish, PolicyWrite &write) override;
	Result<PolicyWritten> take_back(const std::string &author, const std::string &request) override;
	Result<> overrule(state::Session &session) override;
	Result<> direct(state::Session &session, api::Directive directive, const std::string &node_id,
			bool holds) override;

	[[nodiscard]] const Publisher *publisher() const // null: this member serves no streams
	{
		return publisher_.get();
	}
	// Ends its threads; questions are still answered.
	void stop();

private:
	[[nodiscard]] GatheredFleet gather() const;

	const ControlPlaneParts parts_;
	FleetRecords records_;
	const std::unique_ptr<Publisher> publisher_;
	RolloutDriver rollouts_;
};

} // namespace neuwerk::daemon
