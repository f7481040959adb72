// Describes the state of this node's fabrics for the API and the metrics.
#pragma once

#include "controller/modes/fabric/link.h"

#include <boost/json/fwd.hpp>

namespace neuwerk::daemon {

class FabricClock;
class MetricsPage;

struct FabricStatus {
	struct Fabric {
		const Link &link;
		Link::View view;
	};
	std::string signer; // the public key that signs this node's guarded events
	std::vector<Fabric> fabrics;
	std::vector<std::string> warnings;
	const FabricClock *clock = nullptr;
};

[[nodiscard]] boost::json::array fabrics_json(const FabricStatus &status);
[[nodiscard]] std::string status_json(const FabricStatus &status); // the body of GET /api/v1/fabrics
void add_fabric_metrics(MetricsPage &page, const FabricStatus &status);

} // namespace neuwerk::daemon
