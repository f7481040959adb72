// What operators ask of a control plane.
#include "daemon/fleet/control_plane.h"

#include "api/members/fan_out.h"
#include "daemon/fleet/fleet_json.h"
#include "proto/message_json.h"

namespace neuwerk::daemon {

ControlPlane::ControlPlane(ControlPlaneParts parts)
    : parts_(std::move(parts)), records_(parts_.store, parts_.sealing, parts_.epoch, parts_.config.policy),
      publisher_(parts_.config.publication ? std::make_unique<Publisher>(parts_, records_) : nullptr),
      rollouts_(parts_, records_, [this] { return gather(); })
{
}

void ControlPlane::stop()
{
	rollouts_.stop();
	if (publisher_)
		publisher_->stop();
}

std::string ControlPlane::own_fleet()
{
	return publisher_ ? publisher_->listener().distributor.fleet().SerializeAsString() : "";
}

// The data planes of a member that is away go to the others.
GatheredFleet ControlPlane::gather() const
{
	GatheredFleet all;
	const auto state = parts_.cluster.state();
	std::vector<std::string> others;
	if (!state)
		all.gap = state.error().what;
	else
		for (const api::ClusterNode &node : state->nodes)
			if (node.connected && !node.is_self)
				others.push_back(node.node_id);
	if (publisher_)
		all.fleet = publisher_->listener().distributor.fleet();
	for (const auto &[member, answer] : api::ask_members(
		     parts_.cluster, others, {"GET", {api::Method::get, api::own_fleet_path}, true})) {
		const bool is_older_release = answer && answer->status == 404;
		const std::string failure = api::failure_of(answer);
		if (!is_older_release && (!failure.empty() || !all.fleet.MergeFromString(answer->body)))
			all.gap = text("member ", member, ": ", failure);
	}
	distribution::keep_latest(all.fleet);
	return all;
}

// The fleet first: what a node has by then is in the records, unless they were set back.
Result<std::string> ControlPlane::nodes()
{
	const GatheredFleet all = gather();
	return records_.published().map(
		[&](const Published &now) { return nodes_json(all.fleet, now, parts_.now_ms()); });
}

Result<std::string> ControlPlane::progress()
{
	const GatheredFleet all = gather();
	return records_.published().map(
		[&](const Published &now) { return progress_json(all, now, rollouts_.waiting()); });
}

Result<std::string> ControlPlane::document()
{
	return records_.published().and_then(
		[&](const Published &now) { return records_.document_of(now.record.revision); });
}

Result<std::string> ControlPlane::hash()
{
	auto now = records_.published();
	if (!now)
		return tl::unexpected(now.error());
	if (now->record.revision != 0) {
		auto document = records_.document_of(now->record.revision);
		if (!document)
			return document;
		now->release.set_hash(distribution::hash_of(*document));
	}
	return hash_json(*now, records_.signing_key().value_or(crypto::SigningKey()).public_key);
}

Result<> ControlPlane::stage(const api::RolloutWish &wish, PolicyWrite &write)
{
	const auto now = records_.published();
	if (!now)
		return tl::unexpected(now.error());
	if (!write.request.empty() && write.request == now->record.request)
		return {}; // a repetition: the controller answers it
	if (now->record.revision == 0)
		return fail(
			ErrorKind::conflict,
			"roll-out: the first policy cannot be staged: there is no revision to roll back to");
	if (now->is_rolling_out())
		return fail(ErrorKind::conflict,
			    text("roll-out: revision ", now->record.revision,
				 " is still rolling out: wait, or run `neuwerkctl config rollback`"));
	v1::RolloutPlan plan = distribution::default_plan();
	plan.mutable_canaries()->Add(wish.canaries.begin(), wish.canaries.end());
	plan.mutable_waves()->Add(wish.waves.begin(), wish.waves.end());
	plan.set_soak_s(wish.soak_s.value_or(plan.soak_s()));
	plan.set_timeout_s(wish.timeout_s.value_or(plan.timeout_s()));
	plan.set_max_failures(wish.max_failures.value_or(plan.max_failures()));
	plan.set_max_denied_percent(wish.max_denied_percent.value_or(plan.max_denied_percent()));
	return distribution::checked_plan(std::move(plan), gather().fleet)
		.map([&](const v1::RolloutPlan &checked) {
			write.rollout = v1::to_json(checked);
			write.expected_revision = now->record.revision;
		});
}

Result<PolicyWritten> ControlPlane::take_back(const std::string &author, const std::string &request)
{
	const auto now = records_.published();
	if (!now)
		return tl::unexpected(now.error());
	const PolicyRecord &record = now->record;
	// Somebody, or a roll-out, may have been a second faster.
	if ((record.source == "rollback" || record.source == "confirm-timeout") &&
	    (request.empty() || request != record.request))
		return fail(ErrorKind::conflict,
			    text("policy: revision ", record.revision, " is already a rollback (",
				 record.message, "): specify the revision to restore"));
	return parts_.policies.with_controller([&](PolicyController &controller) {
		return controller.take_back(record.revision, author, "", request);
	});
}

Result<> ControlPlane::overrule(state::Session &session)
{
	return records_.overrule(session, gather().fleet);
}

Result<> ControlPlane::direct(state::Session &session, api::Directive directive, const std::string &node_id,
			      bool holds)
{
	if (!distribution::is_node_id(node_id))
		return fail(ErrorKind::invalid_argument, text("node id: not ", distribution::node_id_rule));
	const std::string key = FleetRecords::key_of(directive, node_id);
	const auto before = session.get(key);
	if (!before)
		return tl::unexpected(before.error());
	const auto write = [&](state::Operation operation) {
		return session.write({std::move(operation)}).map([](state::Index) {});
	};
	if (*before)
		return holds ? Result<>() : write(state::erase(key));
	const v1::Fleet fleet = gather().fleet;
	const auto node = std::ranges::find_if(
		fleet.nodes(), [&](const v1::FleetNode &each) { return each.node().node_id() == node_id; });
	const bool revokes = holds && directive == api::Directive::revoke;
	if (node == fleet.nodes().end()) // a machine that was stolen may be off for weeks
		return revokes ? write(state::put(key, ""))
			       : fail(ErrorKind::not_found,
				      text("no data plane '", node_id, "': see `neuwerkctl nodes list`"));
	for (const v1::FleetNode &other : fleet.nodes())
		if (revokes && &other != &*node && other.serial() == node->serial() &&
		    !distribution::is_stale(other))
			return fail(ErrorKind::conflict,
				    text(node_id, " shares its certificate with ", other.node().node_id(),
					 ": issue new certificates to the other nodes first"));
	return holds ? write(state::put(key, revokes ? node->serial() : "")) : Result<>();
}

} // namespace neuwerk::daemon
