// Decides which events count as a hit of a rule, and saves the counts in the file rule-hits.
#include "features/status/traffic_recorder.h"

#include "base/address.h"
#include "base/log.h"
#include "base/text.h"
#include "controller/component/metrics_page.h"
#include "policy/model/verdicts.h"
#include "features/status/flow_names.h"
#include "telemetry/events/traffic_events.h"

namespace neuwerk::daemon {

TrafficRecorder::TrafficRecorder(Context &context, NodeMonitor &node, const NameLookup &dns)
    : queries(context.clock), context_(context), node_(node), dns_(dns)
{
	telemetry::EventFeed &events = context.events;
	subscriptions_.push_back(events.subscribe<telemetry::LiveTraffic>(
		"rule hits", [this](const auto &live) { on_event(live.event, live.count); }));
	subscriptions_.push_back(events.subscribe<telemetry::DeniedPackets>(
		"rule hits", [this](const auto &denied) { on_denied_packets(denied.last, denied.count); }));
	subscriptions_.push_back(
		events.subscribe<telemetry::ProxiedConnections>("rule hits", [this](const auto &proxied) {
			rules_.count(proxied.group, proxied.rule, proxied.count, now_s());
		}));
	subscriptions_.push_back(events.subscribe<telemetry::DeniedQuery>(
		"rule hits", [this](const auto &denial) { on_denied_query(denial); }));
	// A flow counts for the first rule that has its address. Another rule may be the one that allows its
	// name.
	subscriptions_.push_back(events.subscribe<telemetry::HostnameRuleUsed>(
		"rule hits", [this](const auto &used) { rules_.count(used.group, used.rule, 0, now_s()); }));
	subscriptions_.push_back(events.subscribe<telemetry::AnsweredQuery>(
		"query log", [this](const auto &query) { queries.add(query, context_.now_ms()); },
		[this] { return queries.is_watched.load(); }));
}

std::int64_t TrafficRecorder::now_s() const
{
	return context_.now_ms() / 1000;
}

std::string TrafficRecorder::file_path() const
{
	return context_.config.paths.state + "/rule-hits";
}

void TrafficRecorder::start()
{
	if (auto saved = context_.files.read(file_path()).and_then(usage::decode))
		rules_.restore(std::move(*saved));
	else if (saved.error().kind != ErrorKind::not_found)
		log::warning(text(file_path(), ": ", saved.error().what, "; rule hit counts start at zero"));
	sample();
	context_.loop.every(std::chrono::seconds(1), [this] { sample(); });
}

void TrafficRecorder::sample()
{
	const std::int64_t time_s = now_s();
	if (!history.is_sample_due(time_s))
		return;
	usage::TrafficCounts totals{.new_flows = node_.flows_opened(), .denied_queries = denied_query_count_};
	for (const auto &stage : {context_.enforcer.xdp_verdicts(), context_.enforcer.poller_verdicts()})
		for (std::size_t verdict = 0; verdict < stage.size(); verdict++) {
			totals.packets[verdict] += stage[verdict].packets;
			if (model::verdict_fate(verdict) == "forward")
				totals.allowed_bytes += stage[verdict].bytes;
		}
	history.sample(totals, time_s);
	queries.tick();
}

void TrafficRecorder::update_rules()
{
	rules_.update([this] { return node_.active_policy(); }, now_s());
}

usage::RuleCounts TrafficRecorder::rule_counts()
{
	update_rules();
	return rules_.counts();
}

void TrafficRecorder::tick(bool is_last)
{
	update_rules();
	const std::uint64_t version = rules_.version();
	if (version == saved_version_ || (!is_last && context_.clock.now() < save_due_))
		return;
	const usage::RuleCounts counts = rules_.counts();
	save_due_ = context_.clock.now() + save_pause + std::chrono::milliseconds(counts.rows.size());
	const auto saved = write_whole(context_.files, file_path(), usage::encode(counts));
	if (saved)
		saved_version_ = version;
	else if (!has_save_failed_)
		log::warning("rule hit counts are not saved: " + saved.error().what);
	has_save_failed_ = !saved;
}

void TrafficRecorder::on_event(const dataplane::TrafficEvent &event, std::uint64_t count)
{
	if (event.reason == "hairpin_target") // The client's flow has been counted.
		return;
	if (event.kind == NW_EVENT_flow_started ||
	    (event.kind == NW_EVENT_tls_denied &&
	     event.verdict != NW_VERDICT_forwarded_by_poller)) // That one also starts a flow.
		rules_.count(event.group_name, event.rule_name, count, now_s());
	if (!event.is_tls_denial())
		return;
	rules_.count(event.group_name, event.rule_name, 0, now_s()); // Its flow has been counted.
	if (event.is_audited())
		return;
	denied_destinations.add(event.server_name.empty() ? format_address(event.packet.destination)
							  : event.server_name,
				1, now_s());
	denied_clients.add(format_address(event.packet.source), 1, now_s());
}

void TrafficRecorder::on_denied_packets(const dataplane::TrafficEvent &last, std::uint64_t count)
{
	if (last.kind == NW_EVENT_audited) { // Its flow counts for the rule that lets it pass.
		rules_.count(last.group_name, last.rule_name, 0, now_s());
		queries.on_audited_traffic();
	}
	if (last.kind != NW_EVENT_denied && last.kind != NW_EVENT_flow_denied)
		return;
	rules_.count(last.group_name, last.rule_name, count, now_s());
	const telemetry::Hostname name = dns_.name_for(last);
	denied_destinations.add(name.is_own() ? name.text : format_address(last.packet.destination), count,
				now_s());
	denied_clients.add(format_address(last.packet.source), count, now_s());
}

void TrafficRecorder::on_denied_query(const telemetry::DeniedQuery &denial)
{
	const std::int64_t time_s = now_s();
	rules_.count(denial.group, denial.rule, denial.is_audited ? 0 : 1, time_s);
	if (denial.is_audited)
		return queries.on_audited_traffic();
	denied_query_count_++;
	denied_destinations.add(std::string(denial.name.empty() ? "." : denial.name), 1, time_s);
	denied_clients.add(format_address(denial.client), 1, time_s);
}

void TrafficRecorder::note_open_flows()
{
	if (!context_.startup.is_serving || !node_.poller().status())
		return;
	const FlowNames flow_names(node_, &dns_);
	(void)node_.poller().list_flows({}, [&, time_s = now_s()](const v1::Flow &flow) {
		const FlowNames::Names found = flow_names.of(flow);
		rules_.count(found.group, found.rule, 0, time_s - flow.idle_seconds());
		return true;
	});
}

void TrafficRecorder::add_metrics(MetricsPage &page) const
{
	struct Series {
		std::string_view group, rule;
		usage::RuleCount count;
	};
	const usage::RuleCounts counts = rules_.counts();
	const auto active = node_.active_policy().second;
	std::vector<Series> all;
	if (active)
		usage::for_each_rule(*active, [&](std::string_view group, std::string_view rule) {
			all.push_back({group, rule, counts.of(usage::rule_key(group, rule))});
		});
	const auto rank = [](const Series &series) { return std::pair(series.count.hits, series.count.key); };
	std::vector<Series> shown(std::min(all.size(), metric_rule_limit_count));
	std::ranges::partial_sort_copy(all, shown, std::greater(), rank, rank);
	page.gauge("neuwerk_rules_without_series", static_cast<double>(all.size() - shown.size()),
		   "Rules that the per-rule metrics omit");
	shown.erase(std::ranges::unique(shown, {}, rank).begin(), shown.end()); // Rules may share an id.
	const auto add_series = [&](auto field) {
		for (const Series &series : shown)
			page.add(static_cast<double>(series.count.*field),
				 {{"source_group", std::string(series.group)},
				  {"rule", std::string(series.rule)}});
	};
	page.family("neuwerk_rule_hits_total", MetricType::counter,
		    "New flows, denied packets and denied DNS queries by rule");
	add_series(&usage::RuleCount::hits);
	page.family("neuwerk_rule_last_used_timestamp_seconds", MetricType::gauge,
		    "Unix time of the last use of a rule, or 0");
	add_series(&usage::RuleCount::last_used_s);
}

} // namespace neuwerk::daemon
