// Implements an operator's requests to a control plane.
#include "controller/modes/distribution/control_plane.h"

#include "api/members/fan_out.h"
#include "controller/modes/distribution/node_problems.h"
#include "proto/message_json.h"
#include "store/records/records.h"
#include "store/state/feature_level.h"

namespace neuwerk::daemon {

namespace {

Result<const v1::FleetNode *> find_node(const v1::Fleet &fleet, const std::string &node_id)
{
	for (const v1::FleetNode &node : fleet.nodes())
		if (node.node().node_id() == node_id)
			return &node;
	return fail(ErrorKind::not_found, text("no data plane '", node_id, "': see `neuwerkctl nodes list`"));
}

bool is_delivering(const FleetStatus &now)
{
	const distribution::Audience audience = now.published.audience();
	return std::ranges::any_of(now.all.fleet.nodes(), [&](const v1::FleetNode &node) {
		return distribution::delivery_of(node, now.published.release, audience).kind ==
		       distribution::Delivery::Kind::pending;
	});
}

std::unexpected<Error> still_rolling_out(const Published &now, std::string_view consequence)
{
	return fail(ErrorKind::conflict,
		    text("roll-out: revision ", now.record.revision, " is still rolling out", consequence,
			 ": wait, or run `neuwerkctl config rollback`"));
}

v1::Fleet query_fleet(distribution::Distributor &distributor, const std::string &target, const Clock &clock)
{
	constexpr std::chrono::milliseconds poll_period(10);
	v1::HistoryQuery query;
	query.set_id(distribution::hash_of(crypto::random_uuid()) | 1);
	query.set_target(target);
	v1::Fleet fleet = distributor.fleet();
	const Instant deadline = clock.now() + distribution::QueryTable::timeout;
	for (std::size_t left = distributor.send_query(query); left > 0 && clock.now() < deadline;) {
		if (auto answer = distributor.take_answer(query.id())) {
			*fleet.add_observations() = std::move(*answer);
			left--;
		} else {
			std::this_thread::sleep_for(poll_period);
		}
	}
	return fleet;
}

} // namespace

ControlPlane::ControlPlane(ControlPlaneDependencies deps)
    : deps_(std::move(deps)), records_(deps_.store, deps_.sealing, deps_.epoch, deps_.config.policy),
      known_(deps_.store, deps_.clock, deps_.now_ms), has_served_before_(!public_key().empty()),
      publisher_(deps_.config.publication ? std::make_unique<Publisher>(deps_, records_) : nullptr),
      monitor_(publisher_ ? std::make_unique<FleetMonitor>(deps_, records_, known_, publisher_->distributor())
			  : nullptr),
      rollouts_(deps_, records_, [this] { return gather(); })
{
	if (publisher_)
		late_adoption_.start(RolloutDriver::period, [this] {
			if (deps_.clock.now() < late_adoption_until_.load() &&
			    publisher_->distributor().numbers().streams != 0)
				(void)adopt_for_push("neuwerkd", true);
		});
}

void ControlPlane::stop()
{
	late_adoption_.stop();
	rollouts_.stop();
	if (monitor_)
		monitor_->stop();
	if (publisher_)
		publisher_->stop();
}

v1::Fleet ControlPlane::own_fleet(std::optional<distribution::ObservedPart> part,
				  const std::string &target) const
{
	if (publisher_ && part == distribution::ObservedPart::answer)
		return query_fleet(publisher_->distributor(), target, deps_.clock);
	return publisher_ ? publisher_->distributor().fleet(part) : v1::Fleet();
}

// The data planes of an unreachable member reconnect to the other members.
GatheredFleet ControlPlane::gather(std::optional<distribution::ObservedPart> part,
				   const std::string &target) const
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
	all.fleet = own_fleet(part, target);
	const std::string query =
		part ? text("part=", static_cast<int>(*part), "&target=", crypto::to_base64url(target)) : "";
	for (const auto &[member, answer] : api::ask_members(
		     deps_.cluster, others, {"GET", {api::Method::get, own_fleet_path, query}, true})) {
		const bool is_older_release = answer && answer->status == 404;
		const std::string failure = api::failure_of(answer);
		if (!is_older_release && (!failure.empty() || !all.fleet.MergeFromString(answer->body)))
			all.gap = text("member ", member, ": ", failure);
	}
	const auto read = known_.complete(all.fleet, KnownNodes::Add::all).and_then([&] {
		return mark_distrust(all.fleet, records_);
	});
	if (!read)
		all.gap = read.error().what;
	distribution::keep_latest(all.fleet);
	return all;
}

// Reads the fleet before the store, so that no node appears to be ahead because of a concurrent write.
Result<FleetStatus> ControlPlane::status() const
{
	GatheredFleet all = gather();
	// An earlier release did not store its data planes.
	if (all.fleet.nodes().empty() && has_served_before_ && known_.awaits_reconnections() &&
	    known_.forgotten() == std::set<std::string>())
		all.gap = "the control plane has just started, and no data plane has reconnected yet";
	return records_.published().transform([&](const Published &now) {
		return FleetStatus{std::move(all), now, rollouts_.waiting(now)};
	});
}

Result<FleetStatus> ControlPlane::await_delivery(Duration timeout) const
{
	constexpr Duration first_pause = std::chrono::milliseconds(10),
			   longest_pause = std::chrono::milliseconds(250);
	const Instant deadline = deps_.clock.now() + timeout;
	for (Duration pause = first_pause;; pause = std::min(2 * pause, longest_pause)) {
		auto now = status();
		if (!now || !is_delivering(*now) || deps_.clock.now() >= deadline)
			return now;
		std::this_thread::sleep_for(pause);
	}
}

Result<std::vector<std::string>> ControlPlane::review(const PolicyWrite &write) const
{
	std::vector<std::string> warnings;
	if (public_key().empty())
		return warnings;
	const Published now = records_.published().value_or(Published()); // A write may repair the records.
	if (now.is_rolling_out() && write.target)
		return still_rolling_out(now, ", and changing a rule would send it to all data planes");
	if (now.is_rolling_out() && write.rollout.empty())
		warnings.push_back(text("this write ends the roll-out of revision ", now.record.revision,
					" and goes to all data planes at once"));
	if (monitor_ && monitor_->summary().unreachable_count != 0)
		warnings.emplace_back(unreachable_warning);
	return warnings;
}

Result<std::string> ControlPlane::document() const
{
	const auto now = NW_TRY(records_.published());
	return records_.document_of(now.record.revision);
}

Result<Published> ControlPlane::published_with_hash() const
{
	auto now = NW_TRY(records_.published());
	if (now.record.revision != 0) {
		auto document = NW_TRY(records_.document_of(now.record.revision));
		now.release.set_hash(distribution::hash_of(document));
	}
	return now;
}

std::string ControlPlane::public_key() const
{
	return records_.public_key();
}

Result<> ControlPlane::stage(const RolloutRequest &rollout, PolicyWrite &write)
{
	const auto now = NW_TRY(records_.published());
	if (!write.request.empty() && write.request == now.record.request)
		return {}; // a repetition: the controller answers it
	if (now.record.revision == 0)
		return fail(
			ErrorKind::conflict,
			"roll-out: the first policy cannot be staged: there is no revision to roll back to");
	if (now.is_rolling_out())
		return still_rolling_out(now, "");
	v1::RolloutPlan plan = distribution::default_plan();
	plan.mutable_canaries()->Add(rollout.canaries.begin(), rollout.canaries.end());
	plan.mutable_waves()->Add(rollout.waves.begin(), rollout.waves.end());
	plan.set_soak_s(rollout.soak_s.value_or(plan.soak_s()));
	plan.set_timeout_s(rollout.timeout_s.value_or(plan.timeout_s()));
	plan.set_max_failures(rollout.max_failures.value_or(plan.max_failures()));
	plan.set_max_denied_percent(rollout.max_denied_percent.value_or(plan.max_denied_percent()));
	return distribution::checked_plan(std::move(plan), gather().fleet)
		.transform([&](const v1::RolloutPlan &checked) {
			write.rollout = v1::to_json(checked);
			write.expected_revision = now.record.revision;
		});
}

Result<PolicyWritten> ControlPlane::roll_back(const std::string &author, const std::string &request)
{
	const auto now = NW_TRY(records_.published());
	const PolicyRecord &record = now.record;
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

Result<std::string> ControlPlane::rotate_signing_key(state::Session &session)
{
	NW_TRY(state::require_level(deps_.store, state::key_rotation_level, "a new signing key"));
	if (!state::all_data_planes_know(deps_.store, state::key_rotation_level))
		return fail(ErrorKind::conflict,
			    "signing key: an older data plane would refuse a new one: upgrade it, "
			    "or run `neuwerkctl nodes forget NODE`");
	const auto now = NW_TRY(records_.published());
	if (now.is_rolling_out())
		return still_rolling_out(now, "");
	if (now.confirmation)
		return fail(ErrorKind::conflict, "signing key: run `neuwerkctl policy confirm` first");
	return records_.rotate_signing_key(session);
}

bool ControlPlane::adopt_for_push(const std::string &author, bool is_repetition)
{
	const auto now = status();
	if (!now || now->published.adopts || now->published.is_rolling_out())
		return false;
	const auto &nodes = now->all.fleet.nodes();
	if (std::ranges::any_of(nodes, awaits_adoption))
		return adopt(author).has_value();
	const auto is_foreign = [](const v1::FleetNode &node) { return !node.key_mismatch().empty(); };
	if (!std::ranges::all_of(nodes, is_foreign))
		late_adoption_until_ = Instant::min(); // This installation has data planes of its own.
	else if (!is_repetition)
		late_adoption_until_ = deps_.clock.now() + late_adoption_timeout;
	return false;
}

Result<> ControlPlane::adopt(const std::string &author)
{
	const auto now = NW_TRY(status());
	if (now.published.record.revision == 0)
		return fail(ErrorKind::conflict,
			    "adopt: this control plane has no policy yet: run `neuwerkctl config push FILE`");
	if (now.published.is_rolling_out())
		return still_rolling_out(now.published, "");
	state::Session session(deps_.store, author);
	for (const v1::FleetNode &node : now.all.fleet.nodes()) // A node in maintenance stays drained.
		if (awaits_adoption(node) && node.report().is_draining())
			NW_TRY(direct(session, Directive::drain, node.node().node_id(), true));
	return records_.overrule(session, now.all.fleet, deps_.now_ms() / 1000).transform([&] {
		log::warning(
			text("distribution: ", author,
			     " adopted the data planes of an earlier installation, but not its revocations"));
	});
}

Result<> ControlPlane::promote(const std::string &author)
{
	const auto now = NW_TRY(records_.published());
	if (!now.is_rolling_out())
		return fail(ErrorKind::conflict, "promote: no roll-out is in progress");
	if (now.confirmation)
		return fail(ErrorKind::conflict, "promote: run `neuwerkctl policy confirm` first");
	return records_.advance(now).transform([&] {
		log::info(text("distribution: ", author, " promoted revision ", now.record.revision,
			       " past stage ", now.stage + 1));
	});
}

Result<> ControlPlane::forget(const std::string &author, const std::string &node_id)
{
	const v1::Fleet fleet = gather().fleet;
	const auto node = NW_TRY(find_node(fleet, node_id));
	if (!distribution::is_stale(*node))
		return fail(ErrorKind::conflict,
			    text(node_id, " is connected: stop it, or run `neuwerkctl nodes revoke` first"));
	state::Session session(deps_.store, author);
	return known_.forget(session, node_id);
}

Result<> ControlPlane::direct(state::Session &session, Directive directive, const std::string &node_id,
			      bool is_set)
{
	if (!distribution::is_node_id(node_id))
		return fail(ErrorKind::invalid_argument, text("node id: not ", distribution::node_id_rule));
	const std::string key = FleetRecords::key_of(directive, node_id);
	const auto before = NW_TRY(session.get(key));
	const auto write = [&](state::Operation operation) {
		return session.write({std::move(operation)}).transform([](state::Index) {});
	};
	if (before && !is_set && directive == Directive::revoke) // See restore_revocations().
		return session
			.write({state::erase(key),
				state::put(text(records::key::readmitted_nodes, node_id), "")})
			.transform([](state::Index) {});
	if (before)
		return is_set ? Result<>() : write(state::erase(key));
	const v1::Fleet fleet = gather().fleet;
	const auto found = find_node(fleet, node_id);
	const bool revokes = is_set && directive == Directive::revoke;
	if (!found) // a machine that was stolen may be off for weeks
		return revokes ? write(state::put(key, "")) : std::unexpected(found.error());
	const v1::FleetNode *node = *found;
	for (const v1::FleetNode &other : fleet.nodes())
		if (revokes && &other != node && other.serial() == node->serial() &&
		    !distribution::is_stale(other))
			return fail(ErrorKind::conflict,
				    text(node_id, " shares its certificate with ", other.node().node_id(),
					 ": issue new certificates to the other nodes first"));
	return is_set ? write(state::put(key, revokes ? node->serial() : "")) : Result<>();
}

} // namespace neuwerk::daemon
