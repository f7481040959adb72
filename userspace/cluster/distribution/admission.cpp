// Implements the checks of a Connect message.
#include "cluster/distribution/admission.h"

#include "base/address.h"
#include "base/previous_release.h"
#include "base/text.h"
#include "cluster/distribution/fleet.h"

namespace neuwerk::distribution {

namespace {

struct Series {
	std::uint64_t major, minor;
};

// Accepts "1.4", "1.4.2" and "v1.4.2-rc1".
std::optional<Series> series_of(std::string_view version)
{
	if (version.starts_with('v'))
		version.remove_prefix(1);
	const std::size_t dot = version.find('.');
	if (dot == std::string_view::npos)
		return std::nullopt;
	const std::string_view rest = version.substr(dot + 1);
	const auto major = parse_number(version.substr(0, dot), UINT32_MAX);
	const auto minor = parse_number(rest.substr(0, rest.find_first_of(".-+")), UINT32_MAX);
	return major && minor ? std::optional(Series{*major, *minor}) : std::nullopt;
}

} // namespace

std::optional<Status> check_revocation(const v1::Directives &directives, const PeerCertificate &peer,
				       const std::string &node_id)
{
	if (std::ranges::binary_search(directives.revoked_serials(), peer.serial))
		return Status{StatusCode::permission_denied,
			      text("certificate ", peer.serial, " is revoked")};
	if (std::ranges::binary_search(directives.revoked(), node_id))
		return Status{StatusCode::permission_denied, text("node ", node_id, " is revoked")};
	return std::nullopt;
}

std::optional<Status> check_identity(const AdmissionRules &rules, const PeerCertificate &peer,
				     const v1::NodeFacts &node, const std::optional<v1::FleetNode> &known)
{
	const std::string &id = node.node_id();
	if (!is_node_id(id))
		return Status{StatusCode::invalid_argument, text("node_id: not ", node_id_rule)};
	if (node.heartbeat_ms() < in_ms(heartbeat_min) || node.heartbeat_ms() > in_ms(heartbeat_max))
		return Status{StatusCode::invalid_argument, "heartbeat interval: not 100ms to 1h"};
	if (!peer.node_id.empty() && peer.node_id != id)
		return Status{StatusCode::permission_denied,
			      text("node_id ", id, " is not that of the certificate, ", peer.node_id)};
	if (peer.node_id.empty() && (rules.requires_node_uri || (known && known->is_bound())))
		return Status{StatusCode::permission_denied,
			      text("the certificate lacks the URI urn:neuwerk:node:", id)};
	if (known && known->is_open() && known->via().empty() && !is_stale(*known) &&
	    known->node().instance_id() != node.instance_id())
		return Status{StatusCode::already_exists,
			      text("node ", id, " is connected already: was this machine cloned?")};
	return std::nullopt;
}

std::optional<Status> check_version(const AdmissionRules &rules, std::string_view version)
{
	if (precedes_previous_release(version))
		return Status{StatusCode::failed_precondition, too_old_message(text("release ", version))};
	const auto ours = series_of(rules.version), theirs = series_of(version);
	const bool serves_previous = rules.skew == SkewPolicy::n_minus_1;
	if (ours && theirs && ours->major == theirs->major &&
	    (ours->minor == theirs->minor || (serves_previous && ours->minor == theirs->minor + 1)))
		return std::nullopt;
	return Status{StatusCode::failed_precondition, text("version mismatch: CP=", rules.version,
							    " DP=", version, " (major.minor must match)")};
}

std::optional<Status> check_depth(std::uint32_t parent_depth, bool is_relay)
{
	if (!is_relay || parent_depth < relay_depth_limit)
		return std::nullopt;
	return Status{StatusCode::failed_precondition,
		      text("at most ", relay_depth_limit, " relays may be chained: choose another parent")};
}

} // namespace neuwerk::distribution
