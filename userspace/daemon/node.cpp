// What the listeners may ask of this node: gathered on the control thread, answered on the caller's.
#include "daemon/node.h"

#include "base/error_codes.h"
#include "base/text.h"
#include "policy/grant_sets.h"
#include "daemon/diagnosis/metrics.h"

#include <boost/json.hpp>

#include <algorithm>
#include <utility>

namespace neuwerk::daemon {

namespace {

struct VerdictRow {
	std::string_view name;
	std::string_view fate;
	std::string_view why;
};
constexpr VerdictRow verdict_rows[] = {
#define NW_VERDICT_ROW(name, fate, why) {#name, #fate, why},
	NW_VERDICTS(NW_VERDICT_ROW)
#undef NW_VERDICT_ROW
};

constexpr std::string_view forgotten = "(an earlier policy)";

std::vector<std::string> without_xdp(const Facts &facts)
{
	std::vector<std::string> names;
	for (const PortFacts &port : facts)
		if (!port.has_xdp)
			names.push_back(port.interface);
	return names;
}

HttpReply error_reply(const Error &error)
{
	return {codes_of(error.kind).http_status, "application/json",
		boost::json::serialize(boost::json::object{{"error", error.what}})};
}

} // namespace

std::string_view verdict_name(nw_verdict verdict)
{
	return verdict < NW_VERDICT_COUNT ? verdict_rows[verdict].name : "unknown";
}

std::string_view verdict_fate(nw_verdict verdict)
{
	return verdict < NW_VERDICT_COUNT ? verdict_rows[verdict].fate : "drop";
}

std::string_view verdict_why(nw_verdict verdict)
{
	return verdict < NW_VERDICT_COUNT ? verdict_rows[verdict].why : "";
}

bool allows(nw_verdict verdict)
{
	const std::string_view fate = verdict_fate(verdict);
	return fate == "forward" || fate == "slow";
}

Node::Node(Parts parts) : parts_(std::move(parts)) {}

// Before the records are open, the copy on disk may be in force: that is a policy which somebody wrote.
bool Node::is_unwritten(bool records_are_open) const
{
	return parts_.control.policy_ready() && parts_.control.status().enforced_revision == 0 &&
	       (records_are_open || parts_.control.policy_source().starts_with("built-in deny"));
}

// unavailable: this start has not come so far, since the data ports lack something.
Result<DataplaneConfig> Node::dataplane_config()
{
	return parts_.loop.call([&]() -> Result<DataplaneConfig> {
		const DataplaneConfig &config = parts_.control.config().dataplane;
		if (!config.ports.empty() || !parts_.has_ports)
			return config;
		return fail(ErrorKind::unavailable,
			    text("neuwerkd is starting: the pinned policy is active; ", unfinished()));
	});
}

std::uint64_t Node::flow_lines() const
{
	return std::max<std::uint64_t>(parts_.control.config().dataplane.sizes.flow_lines,
				       parts_.enforcer.shared_memory().flow_lines().size());
}

// The table has up to 4 GiB, and load balancers ask every second: it is read only while no poller has ever
// told.
std::uint64_t Node::flow_lines_used(const Result<v1::StatusReply> &poller)
{
	if (poller)
		flow_lines_used_ = 2 * poller->active_flows();
	else if (!flow_lines_used_)
		flow_lines_used_ = parts_.enforcer.live_flow_lines();
	return *flow_lines_used_;
}

Result<NodeStatus> Node::status()
{
	// The poller and the kernel are asked here, so that a slow answer never holds up the control thread.
	Result<v1::StatusReply> poller = parts_.poller.status();
	auto facts = parts_.read_facts();
	if (!facts)
		return tl::unexpected(facts.error());
	const auto ports = dataplane_config();
	if (!ports)
		return tl::unexpected(ports.error());
	auto way =
		parts_.has_ports ? way_out(*ports, *facts, parts_.routes, gateways_, parts_.now()) : WayOut();
	if (!way)
		return tl::unexpected(way.error());
	auto cluster = parts_.cluster();
	StorageFacts storage = parts_.storage();
	return parts_.loop.call([&]() -> Result<NodeStatus> {
		const Config &config = parts_.control.config();
		remember_networks(*facts, parts_.control.facts()); // a lost lease makes no port IPv6-only
		NodeStatus status{.policy = parts_.control.status(),
				  .generation = parts_.enforcer.generation(),
				  .policy_source = parts_.control.policy_source(),
				  .snat = describe_snat(config.dataplane, *facts),
				  .checks = {},
				  .ports = {},
				  .poller = std::move(poller)};
		status.ports_state = parts_.enforcer.ports_state();
		status.checks = checks_of(
			{.poller_error = status.poller ? "" : status.poller.error().what,
			 .missing = missing_of(config.dataplane, *facts),
			 .policy_ready = parts_.control.policy_ready(),
			 .generation = status.generation,
			 .draining = draining_,
			 .detached = without_xdp(*facts),
			 .flow_lines_used = flow_lines_used(status.poller),
			 .flow_lines = flow_lines(),
			 .cluster = std::move(cluster),
			 .replication = {.have = status.policy.enforced_revision,
					 .want = status.policy.revision,
					 .reason = status.policy.pending ? status.policy.pending->last_error
									 : std::string(),
					 .unread = status.policy.unread},
			 .storage = storage,
			 .is_unwritten = is_unwritten(storage.is_open),
			 .way_out = std::move(*way),
			 .port_fault = status.ports_state.fault});
		if (!parts_.has_ports)
			leave_out_ports(status.checks);
		parts_.add_checks(status.checks);
		for (std::size_t i = 0; i < facts->size(); i++)
			status.ports.push_back({(*facts)[i].interface,
						std::string(side_name(config.dataplane.ports[i].side)),
						(*facts)[i].mtu});
		return status;
	});
}

Result<Counts> Node::counts()
{
	return parts_.loop.call([&]() -> Result<Counts> {
		return Counts{parts_.enforcer.xdp_verdicts(), parts_.enforcer.poller_verdicts()};
	});
}

Result<NamedExplanation> Node::ask_policy(const model::Packet &question, std::optional<std::uint32_t> port,
					  const Assumption *assumed)
{
	bool is_built_in = false;
	std::optional<policy::CompiledPolicy> tables;
	auto explanation = parts_.loop.call([&] {
		tables = parts_.control.enforced_tables();
		is_built_in = is_unwritten(true);
		return port ? parts_.enforcer.explain_on(*port, question) : parts_.enforcer.explain(question);
	});
	if (!explanation)
		return tl::unexpected(explanation.error());
	if (assumed && explanation->decided) {
		if (!tables || assumed->generation != explanation->generation)
			return fail(ErrorKind::unavailable, "the policy has just changed: try again");
		const bool was_allowed = explanation->decision.verdict == NW_VERDICT_forwarded_in_xdp;
		explanation->decision = policy::walk(*tables, question, assumed->is_granted);
		if (explanation->decision.verdict != NW_VERDICT_forwarded_in_xdp)
			explanation->verdict = static_cast<nw_verdict>(explanation->decision.verdict);
		else if (!was_allowed)
			explanation->verdict = NW_VERDICT_handed_to_poller;
	}
	NamedExplanation named{*explanation, {}, {}, {}};
	named.revision = parts_.generations.origin(explanation->generation).revision;
	named.is_unwritten = is_built_in;
	if (!explanation->decided)
		return named;
	const nw_decision &decision = explanation->decision;
	const auto policy = parts_.generations.find(explanation->generation);
	if (!policy) {
		named.group = forgotten;
		return named;
	}
	named.group = policy->group_name(model::Decider::of(decision));
	named.rule = policy->rule_name(model::Decider::of(decision));
	if (decision.flags & NW_DECISION_AUDIT_DENY)
		named.audit = text(policy->group_name(model::Decider::of_audit(decision)), '/',
				   policy->rule_name(model::Decider::of_audit(decision)));
	return named;
}

Result<NamedExplanation> Node::explain(const model::Packet &question, const Assumption *assumed)
{
	const auto facts = parts_.read_facts();
	if (!facts)
		return tl::unexpected(facts.error());
	const Grounds grounds{parts_.control.config().dataplane, *facts, parts_.routes, gateways_};
	auto named = ask_policy(question, host_ingress(question, grounds), assumed);
	if (!named)
		return named;
	auto way = way_in(question, grounds);
	if (way && !way->stop && allows(named->explanation.verdict)) {
		if (const auto poller = parts_.poller.status())
			way = way_through(question, grounds, std::move(*way));
		else
			way->stop = {NW_VERDICT_dropped_no_poller,
				     "new flows fail closed: " + poller.error().what};
	}
	if (!way)
		return tl::unexpected(way.error());
	named->way = std::move(*way);
	return named;
}

Result<Node::Judged> Node::judge(const std::string &document)
{
	auto policy = policy::parse(document, policy::syntax_of(document));
	if (!policy)
		return tl::unexpected(policy.error());
	if (const auto enforceable = policy::enforceable(*policy); !enforceable)
		return tl::unexpected(enforceable.error());
	auto compiled = parts_.loop.call([&] { return parts_.control.compile(*policy); });
	if (!compiled)
		return tl::unexpected(compiled.error());
	return Judged{std::move(*policy), std::move(*compiled)};
}

void Node::on_event(const v1::Event &event, std::uint64_t count)
{
	if (event.kind() == "flow_started")
		flows_opened_ += count;
	else if (event.kind() == "flow_ended")
		flows_closed_ += count;
}

HttpReply Node::answer_http(const std::string &path)
{
	if (path == "/health")
		return {200, "application/json", R"({"status":"ok"})"};
	if (path == "/metrics")
		return metrics();
	const bool is_whole = path == "/ready";
	if (!is_whole && path != "/ready/dataplane")
		return {404, "application/json", R"({"error":"not found"})"};
	const auto now = status();
	if (!now)
		return error_reply(now.error());
	const auto checks = is_whole ? now->checks : dataplane_checks(now->checks);
	return {is_ready(checks) ? 200 : 503, "application/json", to_json(checks)};
}

HttpReply Node::metrics()
{
	const auto now = status();
	if (!now)
		return error_reply(now.error());
	auto numbers = parts_.loop.call([&]() -> Result<Numbers> {
		const auto writes = parts_.policy_counts();
		return Numbers{.xdp = parts_.enforcer.xdp_verdicts(),
			       .poller = parts_.enforcer.poller_verdicts(),
			       .generation = now->generation,
			       .flow_lines = flow_lines(),
			       .flow_lines_used = flow_lines_used(now->poller),
			       .poller_numbers = std::nullopt,
			       .poller_restarts = parts_.poller_restarts(),
			       .policy_applies_ok = writes.accepted,
			       .policy_applies_failed = writes.refused,
			       .ready = is_ready(now->checks),
			       .policy_committed = now->policy.revision,
			       .policy_applied = now->policy.enforced_revision};
	});
	if (!numbers)
		return error_reply(numbers.error());
	if (now->poller)
		numbers->poller_numbers = {.active_flows = now->poller->active_flows(),
					   .ring_drops = now->poller->ring_drops(),
					   .events_lost = now->poller->events_lost(),
					   .unresolved_next_hops = now->poller->unresolved_next_hops(),
					   .translated_flows = snat_use(*now->poller).translated_flows,
					   .nat_port_utilization = snat_use(*now->poller).utilization,
					   .allowed_names = now->poller->allowed_names(),
					   .denied_names = now->poller->denied_names()};
	if (parts_.add_numbers)
		parts_.add_numbers(*numbers);
	return {200, metrics_content_type,
		metrics_text(*numbers) + to_metrics(now->checks) + parts_.more_metrics()};
}

SnatUse snat_use(const v1::StatusReply &poller)
{
	SnatUse use;
	for (const v1::SnatPool &pool : poller.snat_pools()) {
		use.translated_flows += pool.flows();
		if (pool.ports_per_remote() > 0)
			use.utilization = std::max(use.utilization, static_cast<double>(pool.flows()) /
									    pool.ports_per_remote());
	}
	use.utilization = std::min(use.utilization, 1.0);
	return use;
}

void name_event(v1::Event &event, const Generations &generations)
{
	const auto decider =
		model::Decider::of_words(static_cast<std::uint16_t>(event.group()), event.rule());
	const auto policy = generations.find(event.generation());
	if (!policy) {
		event.set_group_name(event.generation() == 0 ? std::string() : std::string(forgotten));
		return;
	}
	event.set_group_name(std::string(policy->group_name(decider)));
	event.set_rule_name(std::string(policy->rule_name(decider)));
}

} // namespace neuwerk::daemon
