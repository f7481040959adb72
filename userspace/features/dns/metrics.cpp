// Writes the metrics of the DNS proxy and its grants.
#include "features/dns/views.h"

#include "controller/component/metrics_page.h"
#include "features/dns/zone_gateways.h"

#include <algorithm>

namespace neuwerk::daemon {

namespace {

constexpr const char *mismatch_names[] = {"txid", "question", "parse"};

void add_times(MetricsPage &page, const std::string &group, const names::Counts::Group &counts)
{
	std::vector<MetricsPage::Bucket> buckets;
	std::uint64_t count = 0;
	for (const double bound : names::Counts::time_bounds_s)
		buckets.push_back({bound, count += counts.times.at(buckets.size())});
	page.add_histogram(buckets, count + counts.times.back(), counts.time_sum_s,
			   {{"source_group", group}});
}

// The earlier Rust implementation exports these families under two names.
struct QueryFamilies {
	std::string_view queries, nxdomain, upstream_time;
};

void add_queries(MetricsPage &page, const QueryFamilies &called, const names::Counts &counts)
{
	page.family(called.queries, MetricType::counter, "DNS queries, by how they ended.");
	for (const auto &[group, each] : counts.groups)
		for (std::size_t reason = 0; reason < each.queries.size(); reason++)
			if (reason <= static_cast<std::size_t>(names::Reason::policy_deny) ||
			    each.queries.at(reason) != 0)
				page.add(static_cast<double>(each.queries.at(reason)),
					 {{"result", reason == 0 ? "allow" : "deny"},
					  {"reason", names::reason_names[reason]},
					  {"source_group", group}});
	page.family(called.nxdomain, MetricType::counter, "Answers that a name does not exist.");
	page.add(static_cast<double>(counts.nxdomain_policy), {{"source", "policy"}});
	page.add(static_cast<double>(counts.nxdomain_upstream), {{"source", "upstream"}});
	page.add(static_cast<double>(counts.nxdomain_mismatch), {{"source", "upstream_mismatch"}});
	page.family(called.upstream_time, MetricType::histogram, "Upstream response time.");
	for (const auto &[group, each] : counts.groups)
		add_times(page, group, each);
}

} // namespace

void add_dns_metrics(MetricsPage &page, names::Counts now, names::Grants::Counts granted)
{
	now.groups.try_emplace("default");
	add_queries(page, {"dns_queries_total", "dns_nxdomain_total", "dns_upstream_rtt_seconds"}, now);
	add_queries(page, {"svc_dns_queries_total", "svc_dns_nxdomain_total", "svc_dns_upstream_rtt_seconds"},
		    now);
	page.family("dns_upstream_mismatch_total", MetricType::counter,
		    "Upstream responses that match no query.");
	for (const auto &[group, each] : now.groups)
		for (std::size_t kind = 0; kind < each.mismatches.size(); kind++)
			page.add(static_cast<double>(each.mismatches.at(kind)),
				 {{"reason", mismatch_names[kind]}, {"source_group", group}});
	page.counter("dns_cache_hits_total", now.cache_hits, "Queries that the cache answered.");
	page.counter("dns_stale_answers_total", now.stale_answers,
		     "Answers past their TTL, since no upstream gave one.");
	page.gauge("dns_cache_entries", static_cast<double>(now.cached), "Answers in the cache.");
	page.gauge("dns_queries_waiting", static_cast<double>(now.waiting),
		   "Queries that wait for an upstream.");
	page.gauge("dns_upstreams_silent", static_cast<double>(std::ranges::count(now.silent, true)),
		   "Upstreams that do not answer.");
	if (granted.by_group.empty())
		granted.by_group.emplace_back("default", 0);
	page.family("dp_dns_grants", MetricType::gauge, "Active DNS grants.");
	for (const auto &[group, count] : granted.by_group)
		page.add(static_cast<double>(count), {{"source_group", group}});
	page.counter("dp_dns_grants_carried_total", granted.carried, "Grants that a new policy has kept.");
	page.counter("dp_dns_grants_evicted_total", granted.evicted,
		     "Grants that were evicted before they expired.");
}

void add_zone_metrics(MetricsPage &page, const names::WaitCounts &waits, const ZoneGateways &zone)
{
	page.counter("dns_grant_waits_total", waits.waited, "Answers that waited for the other gateways.");
	page.family("dns_grant_wait_seconds_total", MetricType::counter, "Time that these answers waited.");
	page.add(waits.time_sum_s);
	page.counter("dns_grant_unconfirmed_total", waits.unconfirmed,
		     "Answers that left although a gateway had not confirmed their grants.");
	page.family("dns_grant_members", MetricType::gauge,
		    "Other members of the zone, by whether answers wait.");
	using enum ZoneGateways::State;
	for (const auto &[state, name] :
	     {std::pair(awaited, "awaited"), {slow, "slow"}, {declined, "declined"}})
		page.add(static_cast<double>(zone.member_names(state).size()), {{"state", name}});
}

} // namespace neuwerk::daemon
