// Implements an operator's requests to a control plane.
#include "distribution/node/control_plane.h"

#include "api/members/fan_out.h"
#include "proto/message_json.h"

namespace neuwerk::daemon {

ControlPlane::ControlPlane(ControlPlaneDependencies deps)
    : deps_(std::move(deps)), records_(deps_.store, deps_.sealing, deps_.epoch, deps_.config.policy),
      publisher_(deps_.config.publication ? std::make_unique<Publisher>(deps_, records_) : nullptr),
      rollouts_(deps_, records_, [this] { return gather(); })
{
}

void ControlPlane::stop()
{
	rollouts_.stop();
	if (publisher_)
		publisher_->stop();
}

v1::Fleet ControlPlane::own_fleet() const
{
	return publisher_ ? publisher_->listener().distributor.fleet() : v1::Fleet();
}

// The data planes of a member that is away go to the others.
GatheredFleet ControlPlane::gather() const
{
	GatheredFleet all;
	const auto state = deps_.cluster.state();
	std::vector<std::string> others;
	if (!state)
		all.gap = state.error().what;
	else
		for (const api::ClusterNode &node : state->nodes)
			if (node.connected && !node.is_self)
				others.push_back(node.node_id);
	all.fleet = own_fleet();
	for (const auto &[member, answer] :
	     api::ask_members(deps_.cluster, others, {"GET", {api::Method::get, own_fleet_path}, true})) {
		const bool is_older_release = answer && answer->status == 404;
		const std::string failure = api::failure_of(answer);
		if (!is_older_release && (!failure.empty() || !all.fleet.MergeFromString(answer->body)))
			all.gap = text("member ", member, ": ", failure);
	}
	distribution::keep_latest(all.fleet);
	return all;
}

// Reads the fleet before the store, so that no node appears to be ahead because of a concurrent write.
Result<FleetStatus> ControlPlane::status() const
{
	GatheredFleet all = gather();
	return records_.published().map([&](const Published &now) {
		return FleetStatus{std::move(all), now, rollouts_.waiting()};
	});
}

Result<std::string> ControlPlane::document() const
{
	return records_.published().and_then(
		[&](const Published &now) { return records_.document_of(now.record.revision); });
}

Result<Published> ControlPlane::published_with_hash() const
{
	auto now = records_.published();
	if (!now)
		return tl::unexpected(now.error());
	if (now->record.revision != 0) {
		auto document = records_.document_of(now->record.revision);
		if (!document)
			return tl::unexpected(document.error());
		now->release.set_hash(distribution::hash_of(*document));
	}
	return now;
}

std::string ControlPlane::public_key() const
{
	return records_.signing_key().value_or(crypto::SigningKey()).public_key;
}

Result<> ControlPlane::stage(const RolloutRequest &rollout, PolicyWrite &write)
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
	plan.mutable_canaries()->Add(rollout.canaries.begin(), rollout.canaries.end());
	plan.mutable_waves()->Add(rollout.waves.begin(), rollout.waves.end());
	plan.set_soak_s(rollout.soak_s.value_or(plan.soak_s()));
	plan.set_timeout_s(rollout.timeout_s.value_or(plan.timeout_s()));
	plan.set_max_failures(rollout.max_failures.value_or(plan.max_failures()));
	plan.set_max_denied_percent(rollout.max_denied_percent.value_or(plan.max_denied_percent()));
	return distribution::checked_plan(std::move(plan), gather().fleet)
		.map([&](const v1::RolloutPlan &checked) {
			write.rollout = v1::to_json(checked);
			write.expected_revision = now->record.revision;
		});
}

Result<PolicyWritten> ControlPlane::roll_back(const std::string &author, const std::string &request)
{
	const auto now = records_.published();
	if (!now)
		return tl::unexpected(now.error());
	const PolicyRecord &record = now->record;
	// Another operator or the roll-out may just have rolled back.
	if ((record.source == "rollback" || record.source == "confirm-timeout") &&
	    (request.empty() || request != record.request))
		return fail(ErrorKind::conflict,
			    text("policy: revision ", record.revision, " is already a rollback (",
				 record.message, "): specify the revision to restore"));
	return deps_.policies.with_controller([&](PolicyController &controller) {
		return controller.take_back(record.revision, author, "", request);
	});
}

Result<> ControlPlane::overrule(state::Session &session)
{
	return records_.overrule(session, gather().fleet);
}

Result<> ControlPlane::direct(state::Session &session, Directive directive, const std::string &node_id,
			      bool is_set)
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
		return is_set ? Result<>() : write(state::erase(key));
	const v1::Fleet fleet = gather().fleet;
	const auto node = std::ranges::find_if(
		fleet.nodes(), [&](const v1::FleetNode &each) { return each.node().node_id() == node_id; });
	const bool revokes = is_set && directive == Directive::revoke;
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
	return is_set ? write(state::put(key, revokes ? node->serial() : "")) : Result<>();
}

} // namespace neuwerk::daemon
