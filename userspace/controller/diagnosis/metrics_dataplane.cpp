// Writes the dataplane metrics from the pinned maps and the poller's status.
#include "controller/diagnosis/metrics_sections.h"

#include "policy/model/verdicts.h"

namespace neuwerk::daemon {

namespace {

void add_verdicts(MetricsPage &page, const char *name, const char *help,
		  const dataplane::VerdictCounts &counts, __u64 nw_verdict_count::*what)
{
	page.family(name, MetricType::counter, help);
	for (std::size_t i = 0; i < counts.size(); i++)
		page.add(static_cast<double>(counts[i].*what),
			 {{"verdict", std::string(model::verdict_name(i))}});
}

void add_drops(MetricsPage &page, const Numbers &numbers)
{
	page.family("dp_drops_total", MetricType::counter, "All dropped packets, by stage and reason.");
	for (const auto &[stage, counts] :
	     {std::pair{"xdp", &numbers.xdp}, std::pair{"poller", &numbers.poller}})
		for (std::size_t i = 0; i < counts->size(); i++)
			if (model::verdict_fate(i) == "drop")
				page.add(static_cast<double>((*counts)[i].packets),
					 {{"stage", stage}, {"reason", std::string(model::verdict_name(i))}});
	if (numbers.poller_numbers)
		page.add(static_cast<double>(numbers.poller_numbers->ring_drops),
			 {{"stage", "ring"}, {"reason", "ring_full"}});
}

std::uint64_t both(const Numbers &numbers, nw_verdict verdict)
{
	return numbers.xdp[verdict].packets + numbers.poller[verdict].packets;
}

// A packet that XDP passed to the poller is counted there. The counts are not split by direction, protocol or
// group: docs/internals/decisions/0020-packets-by-verdict.md.
void add_decisions(MetricsPage &page, const char *name, const char *help, const Numbers &numbers,
		   __u64 nw_verdict_count::*what)
{
	std::uint64_t allowed = 0, denied = 0;
	for (const auto *counts : {&numbers.xdp, &numbers.poller})
		for (std::size_t i = 0; i < counts->size(); i++) {
			allowed += model::verdict_fate(i) == "forward" ? (*counts)[i].*what : 0;
			denied += model::verdict_fate(i) == "drop" ? (*counts)[i].*what : 0;
		}
	page.family(name, MetricType::counter, help);
	page.add(static_cast<double>(allowed), {{"decision", "allow"}});
	page.add(static_cast<double>(denied), {{"decision", "deny"}});
}

void add_flow_table(MetricsPage &page, const Numbers &numbers)
{
	const Labels worker = {{"worker", "0"}};
	const double used = static_cast<double>(numbers.flow_lines_used);
	const double capacity = static_cast<double>(numbers.flow_lines);
	page.gauge("dp_active_flows",
		   numbers.poller_numbers ? static_cast<double>(numbers.poller_numbers->active_flows)
					  : used / 2,
		   "Active flows; estimated from flow entries while the poller is down.");
	page.gauge("dp_flow_table_capacity", capacity, "Flow table entries; each flow uses two.", worker);
	page.gauge("dp_flow_table_used_slots_ratio", capacity == 0 ? 0 : used / capacity,
		   "Fraction of flow entries in use.", worker);
	page.gauge("dp_flow_table_utilization_ratio", capacity == 0 ? 0 : used / capacity,
		   "Fraction of flow entries in use.");
}

void add_flows(MetricsPage &page, const Tally::Snapshot &tally)
{
	page.family("dp_flow_opens_total", MetricType::counter, "Flows created.");
	for (const auto &[labels, count] : tally.flow_opens)
		page.add(static_cast<double>(count),
			 {{"proto", labels.first}, {"source_group", labels.second}});
	page.family("dp_flow_closes_total", MetricType::counter, "Flows closed, by reason.");
	for (const auto &[reason, count] : tally.flow_closes)
		page.add(static_cast<double>(count), {{"reason", reason}});
	const auto denied = tally.flow_closes.find("policy_deny");
	page.family("dp_policy_reeval_total", MetricType::counter,
		    "Flows closed because a new policy denies them.");
	page.add(denied == tally.flow_closes.end() ? 0 : static_cast<double>(denied->second),
		 {{"result", "deny"}});
}

void add_poller(MetricsPage &page, const Numbers &numbers)
{
	page.gauge("dataplane_up", numbers.poller_numbers ? 1 : 0, "1 while the poller answers.");
	const PollerNumbers poller = numbers.poller_numbers.value_or(PollerNumbers{});
	page.family("dp_tls_decisions_total", MetricType::counter,
		    "TLS and QUIC server names that were checked.");
	page.add(static_cast<double>(poller.allowed_names), {{"outcome", "allow"}});
	page.add(static_cast<double>(poller.denied_names), {{"outcome", "deny"}});
	if (!numbers.poller_numbers)
		return;
	page.counter("poller_events_lost_total", poller.events_lost,
		     "Events that the poller could not deliver.");
	page.gauge("dp_unresolved_next_hops", static_cast<double>(poller.unresolved_next_hops),
		   "Next hops whose hardware address is not known.");
	page.gauge("dp_active_nat_entries", static_cast<double>(poller.translated_flows),
		   "Flows that are translated.");
	page.gauge(
		"dp_nat_port_utilization_ratio", poller.nat_port_utilization,
		"Translated flows per port of the fullest SNAT address, at most 1; ports are reused towards "
		"other remotes.");
}

} // namespace

void add_dataplane_metrics(MetricsPage &page, const Numbers &numbers)
{
	constexpr auto packets = &nw_verdict_count::packets;
	constexpr auto bytes = &nw_verdict_count::bytes;
	add_verdicts(page, "xdp_verdicts_total", "Packets by what the XDP program did with them.",
		     numbers.xdp, packets);
	add_verdicts(page, "xdp_verdict_bytes_total",
		     "Bytes (whole frames) by what the XDP program did with them.", numbers.xdp, bytes);
	add_verdicts(page, "poller_verdicts_total", "Packets by what the poller did with them.",
		     numbers.poller, packets);
	add_verdicts(page, "poller_verdict_bytes_total",
		     "Bytes (whole frames) by what the poller did with them.", numbers.poller, bytes);
	add_drops(page, numbers);
	add_decisions(page, "dp_packets_total", "Packets forwarded and dropped.", numbers, packets);
	add_decisions(page, "dp_bytes_total", "Bytes (whole frames) forwarded and dropped.", numbers, bytes);
	page.counter("dp_ipv4_fragments_dropped_total",
		     both(numbers, NW_VERDICT_dropped_fragment) +
			     both(numbers, NW_VERDICT_dropped_fragment_overlap),
		     "Fragments that were dropped, of IPv6 too.");
	page.counter("dp_ipv4_ttl_exceeded_total", both(numbers, NW_VERDICT_dropped_ttl),
		     "Packets whose TTL or hop limit expired.");
	page.counter("dp_flow_cap_rejections_total", both(numbers, NW_VERDICT_dropped_table_full),
		     "New flows dropped because the flow table was full.");
	page.counter("dp_nat_cap_rejections_total", both(numbers, NW_VERDICT_dropped_no_port),
		     "First packets that found no free SNAT port towards their remote.");
	page.counter("nat_port_exhausted_total", both(numbers, NW_VERDICT_dropped_no_port),
		     "Packets that found no free SNAT port towards their remote.");
	page.gauge("dp_policy_generation", numbers.generation, "Generation of the active policy; 0: none.");
	add_flow_table(page, numbers);
	add_flows(page, numbers.tally);
	add_poller(page, numbers);
}

} // namespace neuwerk::daemon
