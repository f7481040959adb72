// Reads the controller on the control thread, and the poller and the kernel on the caller's thread.
#include "features/status/node_monitor.h"

#include "base/text.h"
#include "controller/diagnosis/metrics.h"
#include "policy/model/verdicts.h"
#include "policy/grant_sets.h"
#include "features/status/admission_report.h"

#include <algorithm>
#include <utility>

namespace neuwerk::daemon {

namespace {

constexpr std::string_view forgotten = "(an earlier policy)";
constexpr auto throttle_warning_interval = std::chrono::minutes(1);

std::vector<std::string> without_xdp(const DataplaneConfig &config, const Facts &facts)
{
	std::vector<std::string> names;
	for (std::size_t i = 0; i < facts.size(); i++)
		if (!facts[i].has_xdp && (facts[i].index != 0 || !is_redundant_uplink(config, facts, i)))
			names.push_back(facts[i].interface);
	return names;
}

// The node stays ready while another uplink has the route.
void warn_of_uplinks(EgressStatus &egress, const DataplaneConfig &config, const Facts &facts)
{
	for (std::size_t i = 0; i < facts.size(); i++)
		if (const std::string fault = port_fault(config, facts, i);
		    !fault.empty() && is_redundant_uplink(config, facts, i)) {
			egress.detail += "; " + fault;
			egress.is_warning = egress.fault.empty();
		}
}

// The route knows only the first external address, and the client's pool may have another.
void choose_external_address(PacketRoute &way, const Address &client, const Facts &facts,
			     const dataplane::SharedMemory &memory)
{
	if (way.external_address.empty() || !memory.external_address_of)
		return;
	const auto uplink = std::ranges::find(facts, way.egress, &DataPortState::interface) - facts.begin();
	const std::optional<Address> external =
		memory.external_address_of(client, static_cast<std::uint8_t>(uplink), way.masqueraded);
	way.external_address = external ? format_address(*external) : "";
	if (!external)
		way.stop = {NW_VERDICT_dropped_no_snat_address,
			    text("no SNAT address on ", way.egress, " yet")};
}

// XDP treats a packet that an inbound rule denies like one that no rule allows.
void name_inbound_denial(const policy::CompiledPolicy &policy, std::uint32_t generation,
			 const model::Packet &packet, dataplane::Explanation &explanation)
{
	const bool is_to_node = explanation.verdict == NW_VERDICT_dropped_own_address;
	if (!is_to_node && explanation.verdict != NW_VERDICT_dropped_no_flow &&
	    explanation.verdict != NW_VERDICT_dropped_external_source)
		return;
	const nw_decision decision = policy::walk_inbound(policy, packet, is_to_node);
	if (decision.verdict != NW_VERDICT_denied_by_rule)
		return;
	explanation.decision = decision;
	explanation.generation = generation;
	explanation.decided = true;
	explanation.verdict = NW_VERDICT_denied_by_rule;
}

} // namespace

NodeMonitor::NodeMonitor(Dependencies deps) : deps_(std::move(deps)) {}

// Before the store opens, the cached policy may be active. That is a written policy.
bool NodeMonitor::is_unwritten(bool records_are_open) const
{
	return deps_.control.policy_ready() && deps_.control.status().enforced_revision == 0 &&
	       (records_are_open || deps_.control.policy_source().starts_with("built-in deny"));
}

// Fails with unavailable while the start waits for the data ports.
Result<DataplaneConfig> NodeMonitor::dataplane_config()
{
	return deps_.loop.call([&]() -> Result<DataplaneConfig> {
		const DataplaneConfig &config = deps_.control.config().dataplane;
		if (!config.ports.empty() || !deps_.has_ports)
			return config;
		return fail(ErrorKind::unavailable,
			    text("neuwerkd is starting: the pinned policy is active; ", pending_tasks()));
	});
}

std::uint64_t NodeMonitor::flow_lines() const
{
	return std::max<std::uint64_t>(deps_.control.config().dataplane.sizes.flow_lines,
				       deps_.enforcer.shared_memory().flow_lines().size());
}

// The table has up to 4 GiB and load balancers poll every second, so it is scanned at most once.
std::uint64_t NodeMonitor::flow_lines_used(const Result<v1::StatusReply> &poller)
{
	if (poller)
		flow_lines_used_ = 2 * poller->active_flows();
	else if (!flow_lines_used_)
		flow_lines_used_ = deps_.enforcer.live_flow_lines();
	return *flow_lines_used_;
}

Result<NodeStatus> NodeMonitor::status()
{
	// The poller and the kernel are asked here, so that a slow answer never holds up the control thread.
	Result<v1::StatusReply> poller = deps_.poller.status();
	auto facts = NW_TRY(deps_.read_port_states());
	const auto ports = NW_TRY(dataplane_config());
	auto way = NW_TRY(deps_.has_ports ? egress_status(ports, facts, deps_.routes, gateways_, deps_.now())
					  : EgressStatus());
	auto cluster = deps_.cluster();
	StorageHealth storage = deps_.storage();
	return deps_.loop.call([&]() -> Result<NodeStatus> {
		const Config &config = deps_.control.config();
		remember_networks(facts, deps_.control.facts()); // a lost lease makes no port IPv6-only
		NodeStatus status{.policy = deps_.control.status(),
				  .generation = deps_.enforcer.generation(),
				  .policy_source = deps_.control.policy_source(),
				  .snat = describe_snat(config.dataplane, facts),
				  .checks = {},
				  .ports = {},
				  .poller = std::move(poller)};
		status.ports_state = deps_.enforcer.ports_state();
		warn_of_uplinks(way, config.dataplane, facts);
		const std::vector<std::string> detached = without_xdp(config.dataplane, facts);
		status.checks = checks_of(
			{.poller_error = status.poller ? "" : status.poller.error().what,
			 .missing = missing_of(config.dataplane, facts),
			 .policy_ready = deps_.control.policy_ready(),
			 .generation = status.generation,
			 .draining = draining_,
			 .detached = detached,
			 .flow_lines_used = flow_lines_used(status.poller),
			 .flow_lines = flow_lines(),
			 .cluster = std::move(cluster),
			 .replication = {.have = status.policy.enforced_revision,
					 .want = status.policy.revision,
					 .reason = status.policy.pending ? status.policy.pending->last_error
						   : status.policy.confirmation ? status.policy.last_error
										: std::string(),
					 .unread = status.policy.unread},
			 .storage = storage,
			 .is_unwritten = is_unwritten(storage.is_open),
			 .egress_status = std::move(way),
			 .port_fault = detached.empty() && status.ports_state.lacks_only_interfaces
					       ? ""
					       : status.ports_state.fault});
		if (!deps_.has_ports)
			leave_out_ports(status.checks);
		else if (status.poller && status.poller->has_admission())
			status.checks.push_back(
				AdmissionReport(status.poller->admission(), deps_.generations).check());
		deps_.add_checks(status.checks);
		for (std::size_t i = 0; i < facts.size(); i++)
			status.ports.push_back({facts[i].interface,
						std::string(side_name(config.dataplane.ports[i].side)),
						facts[i].mtu});
		return status;
	});
}

Result<Counts> NodeMonitor::counts()
{
	return deps_.loop.call([&]() -> Result<Counts> {
		return Counts{deps_.enforcer.xdp_verdicts(), deps_.enforcer.poller_verdicts()};
	});
}

Result<NamedExplanation> NodeMonitor::evaluate(const model::Packet &question,
					       std::optional<std::uint32_t> port, const Assumption *assumed)
{
	bool is_built_in = false;
	std::uint32_t generation = 0;
	std::optional<policy::CompiledPolicy> tables;
	auto explanation = NW_TRY(deps_.loop.call([&] {
		tables = deps_.control.enforced_tables();
		generation = deps_.enforcer.generation();
		is_built_in = is_unwritten(true);
		return port ? deps_.enforcer.explain_on(*port, question) : deps_.enforcer.explain(question);
	}));
	const bool awaits_tls = !explanation.decided && model::allows(explanation.verdict);
	if (assumed && (explanation.decided || awaits_tls) &&
	    !policy::is_inbound_rule(explanation.decision)) {
		if (!tables || assumed->generation != explanation.generation)
			return fail(ErrorKind::unavailable, "the policy has just changed: try again");
		const bool was_allowed =
			awaits_tls || explanation.decision.verdict == NW_VERDICT_forwarded_in_xdp;
		explanation.decision = assumed->decide(*tables);
		explanation.decided = true;
		if (explanation.decision.verdict != NW_VERDICT_forwarded_in_xdp)
			explanation.verdict = static_cast<nw_verdict>(explanation.decision.verdict);
		else if (!was_allowed)
			explanation.verdict = NW_VERDICT_handed_to_poller;
	}
	if (tables)
		name_inbound_denial(*tables, generation, question, explanation);
	NamedExplanation named{explanation, {}, {}, {}};
	named.revision = deps_.generations.origin(explanation.generation).revision;
	named.is_unwritten = is_built_in;
	if (!explanation.decided)
		return named;
	const nw_decision &decision = explanation.decision;
	const auto policy = deps_.generations.find(explanation.generation);
	if (!policy) {
		named.group = forgotten;
		return named;
	}
	named.group = policy->group_name(model::Decider::of(decision));
	named.rule = policy->rule_name(model::Decider::of(decision));
	named.rejects = policy->rejects(decision);
	named.target = policy->target_of(decision, question.destination_port);
	if (decision.flags & NW_DECISION_AUDIT_DENY)
		named.audit = text(policy->group_name(model::Decider::of_audit(decision)), '/',
				   policy->rule_name(model::Decider::of_audit(decision)));
	return named;
}

Result<NamedExplanation> NodeMonitor::explain(const model::Packet &question, const Assumption *assumed)
{
	const auto facts = NW_TRY(deps_.read_port_states());
	const RoutingContext routing{deps_.control.config().dataplane, facts, deps_.routes, gateways_};
	auto port = host_ingress(question, routing);
	// That number names the first inbound rule. Without one, a question is about a packet from inside.
	if (const auto active = active_policy().second;
	    !port && active && !active->rule_name({NW_TARGET_GROUP, 0}).empty())
		port = inbound_ingress(question, routing);
	auto named = NW_TRY(evaluate(question, port, assumed));
	if (named.explanation.verdict == NW_VERDICT_dropped_blocked && deps_.block_of)
		named.block = deps_.block_of(question);
	auto way = find_ingress(question, routing);
	if (way && !way->stop && model::allows(named.explanation.verdict)) {
		model::Packet translated = question;
		translated.destination = named.target ? named.target->address : question.destination;
		const bool goes_inside =
			policy::is_inbound_rule(named.explanation.decision) ||
			std::ranges::any_of(
				compile_context_of(deps_.control.config(), facts).internal,
				[&](const Network &each) { return each.contains(question.destination); });
		if (const auto poller = deps_.poller.status())
			way = goes_inside && !is_exempt_outside(question.destination, routing)
				      ? find_inside_egress(translated, routing)
				      : find_egress(question, routing, std::move(*way));
		else
			way->stop = {NW_VERDICT_dropped_no_poller,
				     "new flows fail closed: " + poller.error().what};
	}
	if (!way)
		return std::unexpected(way.error());
	named.way = std::move(*way);
	choose_external_address(named.way, question.source, facts, deps_.enforcer.shared_memory());
	return named;
}

Result<NodeMonitor::Draft> NodeMonitor::compile(const std::string &document)
{
	auto policy = NW_TRY(policy::parse(document, policy::syntax_of(document)));
	auto compiled = NW_TRY(deps_.loop.call([&] { return deps_.control.compile(policy); }));
	return Draft{std::move(policy), std::move(compiled)};
}

std::optional<policy::CompiledPolicy> NodeMonitor::active_tables(std::uint32_t generation)
{
	const auto read = [&]() -> Result<std::optional<policy::CompiledPolicy>> {
		return deps_.enforcer.generation() == generation ? deps_.control.enforced_tables()
								 : std::nullopt;
	};
	return deps_.loop.call(read).value_or(std::nullopt);
}

void NodeMonitor::on_event(const dataplane::TrafficEvent &event, std::uint64_t count)
{
	if (event.kind == NW_EVENT_flow_started)
		flows_opened_ += count;
	else if (event.kind == NW_EVENT_flow_ended)
		flows_closed_ += count;
	else if (event.kind == NW_EVENT_throttled && deps_.now() >= next_throttle_warning_.load()) {
		next_throttle_warning_ = deps_.now() + throttle_warning_interval;
		log::warning(throttle_warning(to_message(event)));
	}
}

api::Response NodeMonitor::answer_http(const std::string &path)
{
	if (auto answer = on_http ? on_http(path) : std::nullopt)
		return std::move(*answer);
	if (path == "/health")
		return {.body = R"({"status":"ok"})"};
	if (path == "/metrics")
		return metrics();
	const bool is_whole = path == "/ready", is_failover = path == "/ready/failover";
	if (!is_whole && !is_failover && path != "/ready/dataplane")
		return api::error_response(404, "not found");
	const auto now = status();
	if (!now)
		return api::error_response(now.error());
	const auto checks = is_whole      ? now->checks
			    : is_failover ? failover_checks(now->checks)
					  : dataplane_checks(now->checks);
	return {is_ready(checks) ? 200 : 503, to_json(checks)};
}

api::Response NodeMonitor::metrics()
{
	const auto now = status();
	if (!now)
		return api::error_response(now.error());
	auto numbers = deps_.loop.call([&]() -> Result<Numbers> {
		const auto writes = deps_.policy_counts();
		return Numbers{.xdp = deps_.enforcer.xdp_verdicts(),
			       .poller = deps_.enforcer.poller_verdicts(),
			       .generation = now->generation,
			       .flow_lines = flow_lines(),
			       .flow_lines_used = flow_lines_used(now->poller),
			       .poller_numbers = std::nullopt,
			       .poller_restarts = deps_.poller_restarts(),
			       .policy_applies_ok = writes.accepted,
			       .policy_applies_failed = writes.refused,
			       .ready = is_ready(now->checks),
			       .policy_committed = now->policy.revision,
			       .policy_applied = now->policy.enforced_revision};
	});
	if (!numbers)
		return api::error_response(numbers.error());
	if (now->poller)
		numbers->poller_numbers = {.active_flows = now->poller->active_flows(),
					   .ring_drops = now->poller->ring_drops(),
					   .events_lost = now->poller->events_lost(),
					   .unresolved_next_hops = now->poller->unresolved_next_hops(),
					   .translated_flows = snat_use(*now->poller).translated_flows,
					   .nat_port_utilization = snat_use(*now->poller).utilization,
					   .allowed_names = now->poller->allowed_names(),
					   .denied_names = now->poller->denied_names()};
	if (deps_.add_numbers)
		deps_.add_numbers(*numbers);
	const std::string admission =
		now->poller ? AdmissionReport(now->poller->admission(), deps_.generations).to_metrics() : "";
	return {200, metrics_text(*numbers) + admission + to_metrics(now->checks) + deps_.more_metrics(),
		metrics_content_type};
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

void name_event(dataplane::TrafficEvent &event, const Generations &generations)
{
	if (event.verdict == NW_VERDICT_dropped_blocked) // The policy was not evaluated.
		return;
	if (event.kind == NW_EVENT_throttled && event.group == NW_TARGET_GROUP) {
		event.group_name = shared_group_name;
		return;
	}
	const auto decider = model::Decider::of_words(static_cast<std::uint16_t>(event.group), event.rule);
	const auto policy = generations.find(event.generation);
	if (!policy) {
		event.group_name = event.generation == 0 ? std::string() : std::string(forgotten);
		return;
	}
	event.group_name = std::string(policy->group_name(decider));
	event.rule_name = std::string(policy->rule_name(decider));
}

} // namespace neuwerk::daemon
