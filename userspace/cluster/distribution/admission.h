// Decides whether a parent accepts a data plane. The checks run in this order: revocation, the certificate's
// node id, a duplicate instance, the version, the relay depth. TLS has already verified the certificate.
#pragma once

#include "cluster/distribution/protocol.h"

#include "neuwerk/v1/distribution.pb.h"

#include <optional>
#include <string>

namespace neuwerk::distribution {

struct PeerCertificate {
	std::string serial;
	std::string node_id; // of its URI urn:neuwerk:node:ID; empty: it has none
	v1::CertificateValidity validity = {};
};

struct AdmissionRules {
	std::string version; // of this program
	SkewPolicy skew = SkewPolicy::same_minor;
	bool requires_node_uri = false;
};

// Each check returns the reason for a rejection, or nullopt if it passes.
[[nodiscard]] std::optional<Status> check_revocation(const v1::Directives &directives,
						     const PeerCertificate &peer, const std::string &node_id);
// `known` is the fleet table's entry for this node id.
[[nodiscard]] std::optional<Status> check_identity(const AdmissionRules &rules, const PeerCertificate &peer,
						   const v1::NodeFacts &node,
						   const std::optional<v1::FleetNode> &known);
[[nodiscard]] std::optional<Status> check_version(const AdmissionRules &rules, std::string_view version);
[[nodiscard]] std::optional<Status> check_depth(std::uint32_t parent_depth, bool is_relay);

} // namespace neuwerk::distribution
