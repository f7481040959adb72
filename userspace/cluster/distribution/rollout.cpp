// Decides whether a stage of a roll-out has passed or failed.
#include "cluster/distribution/rollout.h"

#include "base/text.h"

#include <cmath>
#include <tuple>
#include <vector>

namespace neuwerk::distribution {

namespace {

// Sums up the nodes of one stage.
struct Tally {
	std::vector<std::string> refusing, unconfirmed; // a sentence each
	bool is_soaking = false, is_canary_soaking = false;
	bool has_witness = false; // some node has enforced it for the whole soak
	double denied = 0, denied_expected = 0, denied_queries = 0, denied_queries_expected = 0;
	std::vector<std::string> lost_names;    // a sentence each
	std::map<std::string, double> evidence; // of each node, including the nodes behind it
	std::set<std::string> without_baseline;
	bool has_data_ports = false;
};

void add_traffic(Tally &tally, const v1::FleetNode &node)
{
	const v1::Report &report = node.report();
	const v1::TrafficEvidence &traffic = report.traffic();
	tally.denied += static_cast<double>(report.denied());
	tally.denied_expected += static_cast<double>(report.denied_expected());
	tally.denied_queries += static_cast<double>(traffic.denied_queries());
	tally.denied_queries_expected += static_cast<double>(traffic.denied_queries_expected());
	if (!traffic.lost_name().empty())
		tally.lost_names.push_back(text(node.node().node_id(), " denies ", traffic.lost_name(),
						", which the previous revision resolved"));
	if (is_stale(node))
		return;
	tally.evidence[root_of(node)] += static_cast<double>(traffic.allowed());
	tally.has_data_ports |= node.node().has_data_ports();
	if (!traffic.has_baseline())
		tally.without_baseline.insert(node.node().node_id());
}

Tally tally_of(const v1::RolloutPlan &plan, const Audience &audience, const v1::Release &release,
	       const v1::Fleet &fleet)
{
	Tally tally;
	std::set<std::string> unseen = audience.canaries;
	for (const v1::FleetNode &node : fleet.nodes()) {
		const std::string &id = node.node().node_id();
		if (node.is_revoked())
			continue;
		const bool is_canary = unseen.erase(id) != 0;
		const Delivery delivery = delivery_of(node, release, audience);
		const bool was_touched = order(node.sent(), release) == 0;
		if (delivery.kind == Delivery::Kind::refused) {
			tally.refusing.push_back(text(id, ": ", delivery.why));
		} else if (delivery.kind == Delivery::Kind::applied) {
			add_traffic(tally, node);
			if (is_stale(node))
				tally.unconfirmed.push_back(id + ": silent since it took the revision");
			else if (node.report().in_force_ms() < std::uint64_t{plan.soak_s()} * 1000)
				(is_canary ? tally.is_canary_soaking : tally.is_soaking) = true;
			else
				tally.has_witness = true;
		} else if (delivery.kind == Delivery::Kind::pending || is_canary || was_touched) {
			tally.unconfirmed.push_back(text(id, ": ", delivery.why));
		} // a node that was already offline is no evidence about the revision
	}
	for (const std::string &id : unseen)
		tally.unconfirmed.push_back(id + ": no control plane hears it");
	return tally;
}

std::string first_of(const std::vector<std::string> &sentences)
{
	return sentences.front() +
	       (sentences.size() > 1 ? text(" (and ", sentences.size() - 1, " more)") : "");
}

// Returns why the denials stop the roll-out, or nothing.
std::string excess_denials(const v1::RolloutPlan &plan, const Tally &tally)
{
	if (!tally.lost_names.empty())
		return first_of(tally.lost_names);
	for (const auto &[unit, denied, expected, noise] :
	     {std::tuple(" packets", tally.denied, tally.denied_expected, denied_noise_count),
	      std::tuple(" DNS queries", tally.denied_queries, tally.denied_queries_expected,
			 denied_query_noise_count)})
		if (denied > expected * plan.max_denied_percent() / 100 + static_cast<double>(noise))
			return text(std::llround(denied), unit,
				    " were denied where the hour before lets expect ",
				    std::llround(expected));
	return {};
}

// Returns why the stage has not tested the revision, or nothing. Without canaries, each wave but the last
// takes their place.
std::string missing_evidence(const v1::RolloutPlan &plan, std::uint32_t stage, const Tally &tally,
			     const v1::Fleet &fleet)
{
	std::vector<std::string> idle;
	double total = 0;
	for (const auto &[id, allowed] : tally.evidence) {
		total += allowed;
		if (allowed < evidence_min_count)
			idle.push_back(id + (tally.without_baseline.contains(id)
						     ? " has no earlier traffic to compare with"
						     : " has had too little traffic to test the revision"));
	}
	if (plan.canaries().empty())
		return stage + 1 < stage_count(plan) && tally.has_data_ports && total < evidence_min_count
			       ? first_of(idle)
			       : "";
	const auto carries_traffic = [](const v1::FleetNode &node) { return node.node().has_data_ports(); };
	if (stage != 0 || std::ranges::none_of(fleet.nodes(), carries_traffic))
		return {};
	if (tally.evidence.empty())
		return "no canary enforces the revision";
	return idle.empty() ? "" : "canary " + first_of(idle);
}

Result<> check_canary(const std::string &id, const v1::Fleet &fleet)
{
	const auto found = std::ranges::find_if(
		fleet.nodes(), [&](const v1::FleetNode &node) { return node.node().node_id() == id; });
	if (found == fleet.nodes().end() || is_stale(*found))
		return fail(ErrorKind::invalid_argument, text("canary: no data plane '", id,
							      "' is connected: see `neuwerkctl nodes list`"));
	if (!found->via().empty())
		return fail(ErrorKind::invalid_argument,
			    text("canary: ", id, " gets what its relay enforces: name ", found->via()));
	return {};
}

} // namespace

v1::RolloutPlan default_plan()
{
	v1::RolloutPlan plan;
	plan.set_soak_s(60);
	plan.set_timeout_s(120);
	plan.set_max_denied_percent(200);
	return plan;
}

Result<v1::RolloutPlan> checked_plan(v1::RolloutPlan plan, const v1::Fleet &fleet)
{
	if (plan.canaries_size() > canary_limit_count || plan.waves_size() > wave_limit_count)
		return fail(ErrorKind::invalid_argument, text("roll-out: at most ", canary_limit_count,
							      " canaries and ", wave_limit_count, " waves"));
	if (plan.timeout_s() == 0)
		return fail(ErrorKind::invalid_argument, "timeout: data planes need at least a second");
	if (plan.max_denied_percent() != 0 && plan.max_denied_percent() < 100)
		return fail(
			ErrorKind::invalid_argument,
			"max_denied: 100 percent is as much as in the hour before: say that or more, or 0");
	std::uint32_t last = 0;
	for (const std::uint32_t percent : plan.waves())
		if (percent > 100 || percent <= std::exchange(last, percent))
			return fail(ErrorKind::invalid_argument,
				    "waves: not percentages of the fleet that ascend, such as 10,50,100");
	if (last != 100)
		plan.add_waves(100);
	for (const std::string &id : plan.canaries())
		NW_TRY(check_canary(id, fleet));
	return plan;
}

std::uint32_t stage_count(const v1::RolloutPlan &plan)
{
	return plan.waves_size() + (plan.canaries().empty() ? 0 : 1);
}

Audience audience_of(const v1::RolloutPlan &plan, std::uint32_t stage)
{
	if (stage >= stage_count(plan))
		return {};
	const int wave = static_cast<int>(stage) - (plan.canaries().empty() ? 0 : 1);
	return {{plan.canaries().begin(), plan.canaries().end()}, wave < 0 ? 0 : plan.waves(wave)};
}

StageVerdict evaluate_stage(const v1::RolloutPlan &plan, std::uint32_t stage, const v1::Release &release,
			    const v1::Fleet &fleet, Duration watched)
{
	using Kind = StageVerdict::Kind;
	Tally tally = tally_of(plan, audience_of(plan, stage), release, fleet);
	if (tally.refusing.size() > plan.max_failures())
		return {Kind::go_back, "refused by " + first_of(tally.refusing)};
	const bool checks_traffic = plan.max_denied_percent() != 0;
	if (const std::string excess = excess_denials(plan, tally); checks_traffic && !excess.empty())
		return {Kind::go_back, excess + "; if you intend that, push with --max-denied 0"};
	const std::chrono::seconds soak(plan.soak_s());
	const bool is_late = watched >= soak + std::chrono::seconds(plan.timeout_s());
	if (!tally.unconfirmed.empty()) {
		if (!is_late)
			return {Kind::wait, "waiting for " + first_of(tally.unconfirmed)};
		if (tally.unconfirmed.size() + tally.refusing.size() > plan.max_failures())
			return {Kind::go_back, "not confirmed by " + first_of(tally.unconfirmed)};
	}
	// In a large fleet, some node has always just restarted.
	if (watched < soak || tally.is_canary_soaking ||
	    (tally.is_soaking && !(is_late && tally.has_witness)))
		return {Kind::wait, "soaking"};
	// A leader that has just started has no reports yet, which must not count as success.
	if (std::ranges::all_of(fleet.nodes(), is_stale))
		return {Kind::wait, "no data plane is heard"};
	if (const std::string idle = missing_evidence(plan, stage, tally, fleet);
	    checks_traffic && !idle.empty())
		return {Kind::wait, idle, true};
	return {Kind::advance, {}};
}

std::string_view name_of(Delivery::Kind kind)
{
	constexpr std::string_view names[] = {"applied", "pending", "held", "refused", "stale", "ahead"};
	return names[static_cast<std::size_t>(kind)];
}

Delivery delivery_of(const v1::FleetNode &node, const v1::Release &release, const Audience &audience)
{
	using Kind = Delivery::Kind;
	const v1::Report &report = node.report();
	const auto age = order(report.release(), release);
	if (!node.key_mismatch().empty())
		return {Kind::refused, node.key_mismatch()};
	if (age == 0 && report.awaits_confirmation() && is_stale(node))
		return {Kind::stale,
			"silent since it took the revision; it rolls back without a confirmation"};
	if (age == 0 || (release.version() == 0 && !report.has_release()))
		return {Kind::applied, {}};
	if (age > 0)
		return {Kind::ahead,
			text("it has version ", report.release().version(), " of epoch ",
			     report.release().epoch(),
			     "; if the control plane was set back: neuwerkctl config rollback --overrule")};
	if (report.has_refusal() && order(report.refusal().release(), release) == 0)
		return {Kind::refused, describe(report.refusal())};
	if (node.is_awaited() && audience.contains(root_of(node)))
		return {Kind::pending, node.rejection()};
	// A node sends no heartbeat while it loads a bundle. The keepalive closes the stream of a dead one.
	const bool is_loading = node.is_open() && node.via().empty() && order(node.sent(), release) == 0;
	if (is_stale(node) && !is_loading)
		return {Kind::stale, node.rejection().empty()
					     ? text("not heard for ", node.silent_ms() / 1000, " s")
					     : node.rejection()};
	if (!audience.contains(root_of(node)))
		return {Kind::held, "its wave has not begun"};
	if (order(node.sent(), release) == 0)
		return {Kind::pending, "sent, not answered yet"};
	return {Kind::pending, node.via().empty() ? "not sent yet" : "not passed on by relay " + node.via()};
}

} // namespace neuwerk::distribution
