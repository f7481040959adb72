// Derives warnings and advice from the reports of data planes.
#include "controller/modes/distribution/node_problems.h"

#include "controller/modes/distribution/stream_listener.h"

namespace neuwerk::daemon {

namespace {

std::string key_advice(const v1::Report &report)
{
	if (report.is_adoptable())
		return "it trusts the signing key of an earlier installation: run `neuwerkctl nodes adopt`";
	return text(report.is_key_configured() ? "its configuration names another signing key"
					       : "it trusts another signing key, and does not know its "
						 "parent's certificate as a control plane's",
		    ": set its signing_key to the key in `neuwerkctl config hash`",
		    report.is_key_configured() ? ", and remove any file key_changes from its cache" : "");
}

} // namespace

std::optional<v1::CertificateValidity> certificate_validity_of(const v1::FleetNode &node)
{
	constexpr std::int64_t year_10000_s = 253'402'300'800;
	for (const auto *validity : {&node.report().certificate(), &node.certificate()})
		if (0 <= validity->from_s() && validity->from_s() < validity->until_s() &&
		    validity->until_s() < year_10000_s)
			return *validity;
	return std::nullopt;
}

std::vector<NodeWarning> warnings_of(const v1::FleetNode &node, std::int64_t now_ms)
{
	std::vector<NodeWarning> warnings;
	if (!node.clone().empty())
		warnings.push_back({"clone", text("a clone on host ", node.clone(),
						  " uses this node id, and may lack the policy")});
	if (const auto validity = certificate_validity_of(node))
		if (const std::string warning = validity_warning(*validity, now_ms); !warning.empty())
			warnings.push_back({"certificate", "its certificate" + warning});
	if (const std::string &fault = node.report().hostname_fault(); !fault.empty())
		warnings.push_back({"hostname_rules", "it cannot enforce hostname rules: " + fault});
	if (const std::string &fault = node.report().interception_fault(); !fault.empty())
		warnings.push_back({"interception_ca", fault});
	return warnings;
}

Result<> mark_distrust(v1::Fleet &fleet, const FleetRecords &records)
{
	const auto directives = records.directives();
	const auto now = records.published();
	if (!directives || !now)
		return std::unexpected(now ? directives.error() : now.error());
	const std::string key = records.public_key();
	const auto changes = NW_TRY(records.key_changes());
	for (v1::FleetNode &node : *fleet.mutable_nodes()) {
		const v1::Report &report = node.report();
		node.set_is_revoked(
			distribution::check_revocation(*directives, {node.serial()}, node.node().node_id())
				.has_value());
		if (node.is_revoked())
			node.clear_is_awaited();
		const bool is_being_adopted = now->adopts && report.is_adoptable() &&
					      distribution::order(report.release(), now->release) < 0;
		const bool is_following = report.refusal().code() != distribution::code::bad_signature &&
					  std::ranges::count(changes.changes(), report.signing_key(),
							     &v1::KeyChanges::Change::key) != 0;
		if (!report.signing_key().empty() && report.signing_key() != key && !is_being_adopted &&
		    !is_following && !distribution::is_stale(node))
			node.set_key_mismatch(
				text(distribution::code::bad_signature, ": ", key_advice(report)));
	}
	return {};
}

bool awaits_adoption(const v1::FleetNode &node)
{
	return !node.key_mismatch().empty() && node.report().is_adoptable();
}

} // namespace neuwerk::daemon
