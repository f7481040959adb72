// Answers queries on a control plane from the latest reports of its data planes.
#pragma once

#include "api/handling/peers.h"
#include "controller/modes/distribution/distribution_routes.h"

namespace neuwerk::daemon {

class DataPlanePeers final : public api::Peers {
public:
	DataPlanePeers(const ControlPlane &plane, state::Store &store) : plane_(plane), store_(store) {}

	Result<std::vector<api::NodeReport>> collect(const api::Call &call,
						     const api::Report &report) override;
	void add_totals(api::Totals totals, boost::json::object &body) override;

private:
	const ControlPlane &plane_;
	state::Store &store_;
};

} // namespace neuwerk::daemon
