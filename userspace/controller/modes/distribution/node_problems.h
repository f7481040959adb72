// Describes what an operator should know about a data plane besides its policy revision.
#pragma once

#include "controller/modes/distribution/fleet_records.h"

#include <vector>

namespace neuwerk::daemon {

struct NodeWarning {
	std::string_view code; // clone, certificate, hostname_rules or interception_ca
	std::string message;
};
[[nodiscard]] std::vector<NodeWarning> warnings_of(const v1::FleetNode &node, std::int64_t now_ms);

// Prefers the certificate on the node's disk, because a renewal does not reopen its stream.
[[nodiscard]] std::optional<v1::CertificateValidity> certificate_validity_of(const v1::FleetNode &node);

// Marks the nodes that are revoked or trust another signing key.
[[nodiscard]] Result<> mark_distrust(v1::Fleet &fleet, const FleetRecords &records);
[[nodiscard]] bool awaits_adoption(const v1::FleetNode &node); // after mark_distrust()

} // namespace neuwerk::daemon
