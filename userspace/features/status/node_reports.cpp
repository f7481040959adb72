// Converts the values of NodeMonitor and the observer to JSON.
#include "features/status/node_reports.h"

#include "base/address.h"
#include "base/text.h"
#include "base/version/version.h"
#include "controller/config/proxy_ports.h"
#include "controller/diagnosis/event_streams.h"
#include "dataplane/events/flow_filter.h"
#include "policy/model/verdicts.h"
#include "proto/message_json.h"
#include "features/status/admission_report.h"
#include "features/status/flow_names.h"

#include "neuwerk/v1/control.pb.h"

#include <boost/json.hpp>

#include <numeric>

#include <unistd.h>

#include <algorithm>
#include <utility>

namespace neuwerk::daemon {

namespace json = boost::json;

namespace {

void add_counters(const char *stage, const dataplane::VerdictCounts &counts, v1::CountersReply &reply)
{
	for (std::size_t i = 0; i < counts.size(); i++) {
		const auto verdict = static_cast<nw_verdict>(i);
		v1::Counter &counter = *reply.add_counters();
		counter.set_stage(stage);
		counter.set_verdict(std::string(model::verdict_name(verdict)));
		counter.set_fate(std::string(model::verdict_fate(verdict)));
		counter.set_why(std::string(model::verdict_why(verdict)));
		counter.set_packets(counts[i].packets);
		counter.set_bytes(counts[i].bytes);
	}
}

v1::NodeStatusReply reply_of(NodeStatus &status)
{
	v1::NodeStatusReply reply;
	reply.set_version(build_version);
	reply.set_pid(static_cast<std::uint64_t>(getpid()));
	reply.set_generation(status.generation);
	reply.set_revision(status.policy.revision);
	reply.set_enforced_revision(status.policy.enforced_revision);
	reply.set_policy_source(status.policy_source);
	reply.set_ready(is_ready(status.checks));
	reply.set_snat(status.snat);
	for (const Check &check : status.checks) {
		v1::Check &entry = *reply.add_checks();
		entry.set_name(check.name);
		entry.set_ok(check.ok);
		entry.set_detail(check.detail);
	}
	for (const PortStatus &port : status.ports) {
		v1::Port &entry = *reply.add_ports();
		entry.set_interface(port.interface);
		entry.set_side(port.side);
		entry.set_mtu(port.mtu);
	}
	if (!status.ports.empty())
		reply.set_mode(status.ports_state.is_generic ? "generic" : "native");
	reply.set_mode_reason(status.ports_state.mode_reason);
	if (status.poller)
		*reply.mutable_dataplane() = std::move(*status.poller);
	return reply;
}

// Sums packets and bytes by outcome. A packet that XDP passed to the poller is counted there.
struct Fates {
	std::uint64_t allowed = 0, denied = 0;
	std::uint64_t allowed_bytes = 0, denied_bytes = 0;

	void add(const dataplane::VerdictCounts &counts)
	{
		for (std::size_t i = 0; i < counts.size(); i++) {
			const std::string_view fate = model::verdict_fate(static_cast<nw_verdict>(i));
			if (fate == "forward") {
				allowed += counts[i].packets;
				allowed_bytes += counts[i].bytes;
			} else if (fate == "drop") {
				denied += counts[i].packets;
				denied_bytes += counts[i].bytes;
			}
		}
	}
};

std::uint64_t both(const Counts &counts, nw_verdict verdict)
{
	return counts.xdp[verdict].packets + counts.poller[verdict].packets;
}

// Converts "group/rule", "group" or "default" to the numbers of a policy.
Result<> add_decider(const std::string &words, const policy::CompiledPolicy &policy,
		     v1::ListFlowsRequest &question)
{
	const auto add = [&](model::GroupNumber group, std::uint32_t rule, bool is_whole_group) {
		v1::Decider &decider = *question.add_deciders();
		decider.set_group(group);
		decider.set_rule(rule);
		decider.set_is_whole_group(is_whole_group);
		return Result<>{};
	};
	for (std::size_t index = 0; index < policy.group_count(); index++) {
		const model::GroupNumber group = model::group_number_at(index);
		const std::string name(policy.group_name({group, NW_NO_RULE}));
		if (name == words)
			return add(group, NW_NO_RULE, true);
		for (std::uint32_t rule = 0; words.starts_with(name + '/'); rule++) {
			const std::string_view each = policy.rule_name({group, rule});
			if (each.empty())
				break;
			if (words.substr(name.size() + 1) == each)
				return add(group, rule, false);
		}
	}
	bool is_inbound = false; // DNS targets have the same group number, so each inbound rule is listed.
	for (model::Decider at{NW_TARGET_GROUP, 0}; !policy.rule_name(at).empty(); at.rule++)
		if (words == policy.group_name(at) ||
		    words == text(policy.group_name(at), '/', policy.rule_name(at)))
			is_inbound = add(at.group, at.rule, false).has_value();
	if (is_inbound)
		return {};
	if (words == policy.group_name({NW_NO_GROUP, NW_NO_RULE}))
		return add(NW_NO_GROUP, NW_NO_RULE, true);
	return fail(ErrorKind::invalid_argument, text("invalid rule value: ", words,
						      ": the active policy has no such group or group/rule"));
}

Result<v1::ListFlowsRequest> flow_request_of(const api::FlowFilter &filter, NodeMonitor &node)
{
	v1::ListFlowsRequest question;
	question.set_limit(filter.limit);
	question.set_with_copies(true);
	for (const Network &network : filter.networks)
		question.add_networks(format_network(network));
	for (const auto &[first, last] : filter.ports) {
		v1::PortRange &range = *question.add_ports();
		range.set_first(first);
		range.set_last(last);
	}
	for (const std::uint8_t protocol : filter.protocols)
		question.add_protocols(protocol);
	for (const std::string &state : filter.states)
		question.add_states(state);
	if (filter.rules.empty())
		return question;
	const auto [generation, policy] = node.active_policy();
	if (!policy)
		return fail(ErrorKind::unavailable,
			    "rule: the group and rule names of the active policy are not available");
	question.set_generation(generation);
	for (const std::string &rule : filter.rules)
		NW_TRY(add_decider(rule, *policy, question));
	return question;
}

// The poller has filtered its own flows by rule, but the proxy has not.
bool has_wanted_rule(const v1::ListFlowsRequest &question, const v1::Flow &flow,
		     const FlowNames::Names &names)
{
	if (question.deciders().empty() || flow.state() != dataplane::proxied_state)
		return true;
	return names.decider && std::ranges::any_of(question.deciders(), [&](const v1::Decider &wanted) {
		       return wanted.group() == names.decider->group &&
			      (wanted.is_whole_group() || wanted.rule() == names.decider->rule);
	       });
}

// Returns null for a poller of a release without admission.
json::value admission_of(const v1::StatusReply &poller, const NodeMonitor &node)
{
	if (!poller.has_admission())
		return nullptr;
	return AdmissionReport(poller.admission(), node.generations()).to_json();
}

json::object pool_of(const v1::SnatPool &pool, const DataplaneConfig &config)
{
	const auto is_in = [address = parse_address(pool.external_address()).value_or(Address())](
				   const std::vector<Address> &list) {
		return std::ranges::count(list, address) != 0;
	};
	json::array groups;
	for (const NatGroup &group : config.nat.groups)
		if (is_in(group.addresses))
			groups.emplace_back(group.name);
	return {{"external_address", pool.external_address()},
		{"flows", pool.flows()},
		{"ports_per_remote", pool.ports_per_remote()},
		{"groups", std::move(groups)}};
}

json::object dns_stats(const names::Counts &counts)
{
	std::uint64_t allowed = 0, all = 0;
	for (const auto &[name, group] : counts.groups) {
		allowed += group.queries.front();
		all = std::accumulate(group.queries.begin(), group.queries.end(), all);
	}
	return {{"queries_allow", allowed},
		{"queries_deny", all - allowed},
		{"nxdomain_policy", counts.nxdomain_policy},
		{"nxdomain_upstream", counts.nxdomain_upstream}};
}

} // namespace

std::string NodeReports::readiness(bool dataplane_only, bool &is_ready)
{
	const auto status = deps_.node.status();
	is_ready = false;
	if (!status)
		return json::serialize(
			json::object{{"ready", false},
				     {"checks", json::array{json::object{{"name", "dataplane_running"},
									 {"ok", false},
									 {"detail", status.error().what}}}}});
	const auto checks = dataplane_only ? dataplane_checks(status->checks) : status->checks;
	is_ready = daemon::is_ready(checks);
	return to_json(checks);
}

Result<std::string> NodeReports::node_status()
{
	auto status = NW_TRY(deps_.node.status());
	const v1::NodeStatusReply reply = reply_of(status);
	json::parse_options options;
	options.allow_invalid_utf8 = true; // A detail may quote a file name.
	json::value tree = json::parse(v1::to_json(reply), {}, options);
	for (std::size_t i = 0; i < status.checks.size(); i++)
		if (status.checks[i].ok && status.checks[i].is_warning)
			tree.at("checks").at(i).as_object()["warning"] = true;
	if (reply.has_dataplane())
		tree.at("dataplane").as_object()["admission"] = admission_of(reply.dataplane(), deps_.node);
	return json::serialize(tree);
}

Result<std::string> NodeReports::counters()
{
	const auto counts = NW_TRY(deps_.node.counts());
	v1::CountersReply reply;
	add_counters("xdp", counts.xdp, reply);
	add_counters("poller", counts.poller, reply);
	return v1::to_json(reply);
}

Result<std::string> NodeReports::flows(const api::FlowFilter &filter)
{
	for (int tries_left = 3;; tries_left--) { // A new policy renumbers the rules.
		const auto question = NW_TRY(flow_request_of(filter, deps_.node));
		std::string out = "[";
		const FlowNames flow_names(deps_.node, deps_.dns);
		std::uint32_t count = 0;
		const auto listed = deps_.node.poller().list_flows(question, [&](const v1::Flow &flow) {
			const FlowNames::Names found = flow_names.of(flow);
			if (!has_wanted_rule(question, flow, found))
				return true;
			out += text(out.size() > 1 ? "," : "", v1::to_json(flow));
			out.back() = ','; // The names join the same object.
			out.append(json::serialize(json::object{
					   {"hostname", found.hostname.text},
					   {"hostname_source", telemetry::source_text(found.hostname.text,
										      found.hostname.source)},
					   {"group_name", found.group},
					   {"rule_name", found.rule},
					   {"workload",
					    deps_.workload_of(
						    parse_address(flow.inside_address()).value_or(Address()),
						    deps_.clock.now() -
							    std::chrono::milliseconds(flow.age_ms()))}}),
				   1);
			return ++count != question.limit();
		});
		if (listed)
			return out + "]";
		if (listed.error().kind != ErrorKind::conflict || tries_left == 1)
			return std::unexpected(listed.error());
	}
}

Result<std::string> NodeReports::nat()
{
	auto status = NW_TRY(deps_.node.status());
	json::array pools;
	if (!status.poller)
		return std::unexpected(status.poller.error());
	const auto config = NW_TRY(deps_.node.dataplane_config());
	for (const v1::SnatPool &pool : status.poller->snat_pools())
		pools.push_back(pool_of(pool, config));
	const NatConfig &nat = config.nat;
	const NatPorts ports = own_nat_ports(nat);
	return json::serialize(json::object{
		{"mode", status.snat},
		{"mapping", nat.is_endpoint_independent ? "endpoint_independent" : "endpoint_dependent"},
		{"ports", ports.last == 0 ? "1024-65535" : text(ports.first, '-', ports.last)},
		{"pools", std::move(pools)},
		{"admission", admission_of(*status.poller, deps_.node)}});
}

Result<json::object> NodeReports::stats_object()
{
	const std::scoped_lock refreshing(stats_refresh_mutex_);
	if (recent_stats())
		return stats_object_;
	const Instant now = deps_.clock.now();
	const auto counts = NW_TRY(deps_.node.counts());
	const auto poller = deps_.node.poller().status(); // its numbers are 0 while it does not answer
	Fates fates;
	fates.add(counts.xdp);
	fates.add(counts.poller);
	const SnatUse snat = poller ? snat_use(*poller) : SnatUse{};
	const std::uint64_t active = poller ? poller->active_flows() : 0;
	const std::uint64_t opened = deps_.node.flows_opened(), closed = deps_.node.flows_closed();
	const std::int64_t lease_expiry_s = deps_.lease_expiry_s();
	stats_object_ = json::object{
		{"dataplane",
		 {{"active_flows", active},
		  {"active_nat_entries", snat.translated_flows},
		  {"nat_port_utilization", snat.utilization},
		  {"packets", {{"allow", fates.allowed}, {"deny", fates.denied}, {"pending_tls", 0}}},
		  {"bytes",
		   {{"allow", fates.allowed_bytes}, {"deny", fates.denied_bytes}, {"pending_tls", 0}}},
		  {"flows_opened", opened},
		  {"flows_closed", closed},
		  {"ipv4_fragments_dropped", both(counts, NW_VERDICT_dropped_fragment) +
						     both(counts, NW_VERDICT_dropped_fragment_overlap)},
		  {"ipv4_ttl_exceeded", both(counts, NW_VERDICT_dropped_ttl)}}},
		{"dns", dns_stats(deps_.dns ? deps_.dns->counts() : names::Counts())},
		{"tls",
		 {{"allow", poller ? poller->allowed_names() : 0},
		  {"deny", poller ? poller->denied_names() : 0}}},
		{"dhcp", {{"lease_active", lease_expiry_s != 0}, {"lease_expiry_epoch", lease_expiry_s}}},
		{"cluster",
		 {{"is_leader", false},
		  {"current_term", 0},
		  {"last_log_index", 0},
		  {"last_applied", 0},
		  {"node_count", 1},
		  {"follower_count", 0},
		  {"followers_caught_up", 0},
		  {"nodes", json::array{}}}},
	};
	const std::scoped_lock lock(stats_mutex_);
	stats_ = json::serialize(stats_object_);
	stats_time_ = now;
	return stats_object_;
}

std::optional<std::string> NodeReports::recent_stats()
{
	const std::scoped_lock lock(stats_mutex_);
	if (stats_.empty() || deps_.clock.now() - stats_time_ >= stats_age_max)
		return std::nullopt;
	return stats_;
}

Result<std::shared_ptr<api::StreamSource>> NodeReports::events()
{
	return event_stream(deps_.node.events());
}

Result<std::shared_ptr<api::StreamSource>> NodeReports::wiretap(const api::WiretapFilter &wanted)
{
	return wiretap_stream(deps_.node.events(), deps_.observer->tap(), wanted);
}

Result<std::string> NodeReports::audit_findings(const api::FindingFilter &filter)
{
	if (filter.is_fresh)
		(void)deps_.observer->flush(); // The collector's next flush logs a fault.
	const auto findings = NW_TRY(deps_.observer->findings({.policy_ids = filter.policy_ids,
							       .types = filter.types,
							       .source_groups = filter.source_groups,
							       .since_s = filter.since_s,
							       .until_s = filter.until_s,
							       .limit = filter.limit,
							       .sources = filter.sources,
							       .names = filter.names,
							       .ports = filter.ports,
							       .destinations = filter.destinations}));
	return observe::to_json(findings);
}

Result<std::string> NodeReports::policy_telemetry()
{
	const auto hits = NW_TRY(deps_.observer->telemetry());
	return observe::to_json(hits);
}

Result<std::string> NodeReports::sysdump()
{
	return deps_.sysdump();
}

} // namespace neuwerk::daemon
