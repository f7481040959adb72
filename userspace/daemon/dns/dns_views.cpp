// What the API, /ready and /metrics say about names.
#include "daemon/dns/dns.h"

#include "base/text.h"
#include "base/timestamps.h"
#include "names/sockets/sockets.h"

#include <boost/json.hpp>

#include <algorithm>
#include <numeric>
#include <set>

namespace neuwerk::daemon {

namespace json = boost::json;

namespace {

constexpr const char *reason_names[] = {
#define NW_DNS_REASON_NAME(name) #name,
	NW_DNS_REASONS(NW_DNS_REASON_NAME)
#undef NW_DNS_REASON_NAME
};
constexpr const char *mismatch_names[] = {"txid", "question", "parse"};
constexpr std::size_t explained_limit_count = 100;

void add_times(MetricsPage &page, const std::string &group, const names::Counts::Group &counts)
{
	std::vector<MetricsPage::Bucket> buckets;
	std::uint64_t count = 0;
	for (const double bound : names::Counts::time_bounds_s)
		buckets.push_back({bound, count += counts.times.at(buckets.size())});
	page.add_histogram(buckets, count + counts.times.back(), counts.time_sum_s,
			   {{"source_group", group}});
}

json::object object_of(const names::Grant &grant, std::int64_t lead_s)
{
	return {{"hostname", grant.name},
		{"address", format_address(grant.address)},
		{"source_group", grant.group},
		{"answered_at", format_time_s(grant.answered_s + lead_s)},
		{"until", format_time_s(grant.until_s + lead_s)},
		{"in_use", grant.is_in_use}};
}

// The families that the reference has under two names.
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
					  {"reason", reason_names[reason]},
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

std::string Dns::upstream_problems() const
{
	const names::Service::Status status = service_->status();
	std::string problems;
	for (std::size_t i = 0; i < status.counts.silent.size(); i++)
		if (const std::string &fault = status.upstream_faults[i];
		    status.counts.silent[i] || status.counts.failing[i])
			problems += text(problems.empty() ? "" : "; ", "upstream ",
					 format_endpoint(config_.proxy.upstreams[i].endpoint),
					 status.counts.silent[i] ? " does not answer"
								 : " answers only with errors",
					 fault.empty() ? "" : ": ", fault);
	return problems;
}

Dns::Health Dns::health() const
{
	if (!is_on()) {
		const auto terms = grants_.terms();
		const bool is_needed =
			terms && !parts_.config.dataplane.ports.empty() && terms->rules.has_hostname_rules();
		return {true, is_needed,
			text("no DNS proxy: dns.upstreams is not set",
			     is_needed ? ", so hostname rules open no addresses on this node" : "")};
	}
	const std::lock_guard service_lock(service_mutex_);
	if (!service_ || !listener_fault_.empty())
		return {false, false,
			"dns proxy not ready: " + (has_stopped_ ? "it has stopped" : listener_fault_)};
	if (const std::string fault = redirect_ ? redirect_->fault() : ""; !fault.empty())
		return {false, false, "dns.redirect is not in effect: " + fault};
	const std::string problems = upstream_problems();
	const std::lock_guard lock(mutex_);
	std::string warnings;
	for (const std::string &warning : {problems, file_fault_, eviction_warning_})
		warnings += warning.empty() ? "" : "; " + warning;
	return {true, !warnings.empty(), text("serving ", listeners_, warnings)};
}

names::Counts Dns::counts() const
{
	const std::lock_guard lock(service_mutex_);
	return service_ ? service_->status().counts : names::Counts();
}

void Dns::add_metrics(MetricsPage &page) const
{
	names::Counts now = counts();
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
	names::Grants::Counts granted = grants_.counts();
	if (granted.by_group.empty())
		granted.by_group.emplace_back("default", 0);
	page.family("dp_dns_grants", MetricType::gauge, "Active DNS grants.");
	for (const auto &[group, count] : granted.by_group)
		page.add(static_cast<double>(count), {{"source_group", group}});
	page.counter("dp_dns_grants_carried_total", granted.carried, "Grants that a new policy has kept.");
	page.counter("dp_dns_grants_evicted_total", granted.evicted,
		     "Grants that were evicted before they expired.");
}

std::string Dns::cache() const
{
	struct Entry {
		std::set<Address> addresses;
		std::set<std::string> groups;
		std::int64_t answered_s = INT64_MIN, ttl_end_s = INT64_MIN;
	};
	std::map<std::string, Entry> by_name;
	for (names::Grant &grant : grants_.list()) {
		if (!grant.target.empty())
			continue;
		Entry &entry = by_name[std::move(grant.name)];
		entry.addresses.insert(grant.address);
		entry.groups.insert(std::move(grant.group));
		entry.answered_s = std::max(entry.answered_s, grant.answered_s);
		entry.ttl_end_s = std::max(entry.ttl_end_s, grant.ttl_end_s);
	}
	const std::int64_t lead_s = wall_lead_s(), now_s = grants_.now_s();
	std::string entries;
	for (const auto &[name, entry] : by_name) {
		json::array addresses;
		for (const Address &address : entry.addresses)
			addresses.emplace_back(format_address(address));
		entries += text(entries.empty() ? "" : ",",
				json::serialize(json::object{
					{"hostname", name},
					{"ips", std::move(addresses)},
					{"last_seen", entry.answered_s + lead_s},
					{"ttl", std::max<std::int64_t>(entry.ttl_end_s - now_s, 0)},
					{"groups", json::array(entry.groups.begin(), entry.groups.end())}}));
	}
	return text(R"({"entries":[)", entries, "]}");
}

std::string Dns::grants(const GrantFilter &filter) const
{
	std::vector<names::Grant> found = grants_.list(filter.address, filter.name);
	std::erase_if(found, std::not_fn(&names::Grant::opens));
	if (const auto terms = grants_.terms(); terms && filter.client)
		std::erase_if(found, [&](const names::Grant &grant) {
			return !terms->rules.holds(terms->rules.group_named(grant.group), *filter.client);
		});
	std::ranges::sort(found, {}, [](const names::Grant &each) {
		return std::tie(each.name, each.group, each.address);
	});
	json::array items;
	const std::int64_t lead_s = wall_lead_s();
	for (const names::Grant &grant : std::span(found).first(std::min(found.size(), filter.limit)))
		items.push_back(object_of(grant, lead_s));
	return json::serialize(json::object{{"grants", std::move(items)}, {"total", found.size()}});
}

std::string Dns::expired_grants(const Address &address, const Address &client) const
{
	json::array items;
	const auto terms = grants_.terms();
	for (const names::Grant &grant : grants_.expired(address))
		if (terms && terms->rules.holds(terms->rules.group_named(grant.group), client) &&
		    std::ranges::count(grants_.list(address, grant.name), grant.group,
				       &names::Grant::group) == 0)
			items.push_back(object_of(grant, wall_lead_s()));
	return json::serialize(items);
}

std::string Dns::name_of(const Address &address) const
{
	if (!is_on())
		return {};
	std::string name = grants_.name_of(address);
	const std::vector<names::Grant> expired =
		name.empty() ? grants_.expired(address) : std::vector<names::Grant>();
	return expired.empty() ? name : expired.back().name;
}

Result<names::Probe> Dns::probe(const names::Question &question, const Address &client) const
{
	const auto terms = grants_.terms();
	if (!terms)
		return fail(ErrorKind::unavailable, "no policy is active yet");
	std::unique_lock lock(service_mutex_);
	if (!service_) {
		names::NameVerdict verdict = terms->rules.evaluate(client, question.name);
		const auto reason =
			verdict.is_allowed ? names::Reason::policy_allow : names::Reason::policy_deny;
		return names::Probe{terms, std::move(verdict), reason};
	}
	auto result = service_->probe(client, question);
	lock.unlock();
	return result.get();
}

Result<std::string> Dns::explain(const std::string &name, const Address &client) const
{
	const auto result = probe({name, client.is_ipv4()}, client);
	if (!result)
		return tl::unexpected(result.error());
	const auto &terms = result->terms;
	const names::NameRules &rules = terms->rules;
	const names::NameVerdict &verdict = result->verdict;
	json::object answer = json::parse(grants({name, {}, client, explained_limit_count})).as_object();
	answer["hostname"] = name;
	answer["allowed"] = result->is_allowed();
	answer["audited"] = result->is_allowed() && (verdict.denies || rules.audit(client, name));
	answer["why"] = result->explanation();
	answer["response"] = result->response;
	for (json::array &addresses = answer["addresses"].emplace_array();
	     const Address &address : result->addresses)
		addresses.emplace_back(format_address(address));
	for (json::array &aliases = answer["aliases"].emplace_array();
	     const names::Alias &alias : result->aliases)
		aliases.emplace_back(alias.target);
	answer["source_group"] = rules.group_name(verdict.group);
	answer["rule"] = rules.rule_name(verdict.group, verdict.rule);
	answer["generation"] = terms->generation;
	answer["served"] = is_on();
	return json::serialize(answer);
}

} // namespace neuwerk::daemon
