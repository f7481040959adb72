// Connects the Prefetcher to the policy, the feeds, the DNS proxy and the node's status.
#include "features/dns/name_prefetch.h"

#include "base/text.h"
#include "controller/component/context.h"
#include "controller/component/metrics_page.h"
#include "controller/sets/named/named_sets.h"

#include <algorithm>

namespace neuwerk::daemon {

namespace {

constexpr std::size_t named_rule_limit_count = 100; // in one list
constexpr std::chrono::seconds tolerated_delay{60};

using EntryVisitor = std::function<bool(std::string_view)>;

void visit_subset(const sets::FeedState &feed, std::string_view key, const EntryVisitor &visit)
{
	for (const sets::Part &part : std::span(feed.list->parts).first(sets::bucket_count))
		for (const std::string_view written : part.lines())
			if (const auto line = sets::FeedLine::parse(written);
			    !line.is_network() && !line.is_exception && line.expires_s > feed.time_s &&
			    feed.key_of(line) == key && !visit(line.target))
				return;
}

names::PrefetchOptions prefetch_options_of(const DataplaneConfig &dataplane, const NamedSets &sets)
{
	return {dataplane.ipv6,
		[feeds = sets.feeds()](std::string_view set_entry, const EntryVisitor &visit) {
			for (const auto &[name, feed] : feeds->states)
				for (const auto &[key, subset] : feed->subsets)
					if (sets::host_entry_of(subset.id) == set_entry)
						visit_subset(*feed, key, visit);
		}};
}

std::string listed_rules(const std::vector<std::string> &rules)
{
	std::string list;
	for (const std::string &rule : std::span(rules).first(std::min(rules.size(), named_rule_limit_count)))
		list += text(list.empty() ? "" : ", ", rule);
	if (rules.size() > named_rule_limit_count)
		list += text(" and ", rules.size() - named_rule_limit_count, " more");
	return text(rules.size() == 1 ? "rule " : "rules ", list);
}

std::string effect_of(const names::PrefetchList &list)
{
	std::string effect;
	if (!list.opened_rules.empty())
		effect = "opens their addresses for " + listed_rules(list.opened_rules);
	if (!list.denying_rules.empty())
		effect += text(effect.empty() ? "" : ", and ", "denies their addresses by ",
			       listed_rules(list.denying_rules));
	return effect.empty() ? "" : "any_resolver resolves exact names ahead of time, which " + effect;
}

} // namespace

NamePrefetch::NamePrefetch(const Context &context, const NamedSets &sets, names::Grants &grants,
			   DnsServer &server)
    : context_(context), sets_(sets), server_(server),
      is_enabled_(context.config.of<DnsConfig>().prefetch_queries_per_second != 0),
      prefetcher_(context.clock, grants, context.config.of<DnsConfig>().proxy,
		  context.config.of<DnsConfig>().prefetch_queries_per_second)
{
}

void NamePrefetch::start()
{
	const std::lock_guard lock(mutex_);
	is_started_ = true;
	run_if_needed();
}

void NamePrefetch::stop()
{
	const std::lock_guard lock(mutex_);
	is_started_ = false;
	thread_.reset();
}

void NamePrefetch::run_if_needed()
{
	if (is_started_ && has_names_ && !thread_)
		thread_.emplace().start(names::Prefetcher::period,
					[this] { server_.refresh(prefetcher_.take_due()); });
}

// A node without ports forwards nothing, so it only names the rules.
void NamePrefetch::set_policy(const model::Policy &policy, const names::NameRules &rules)
{
	if (!is_enabled_)
		return;
	const DataplaneConfig &dataplane = context_.config.dataplane;
	names::PrefetchList list =
		names::prefetch_list_of(policy, rules, prefetch_options_of(dataplane, sets_));
	if (dataplane.ports.empty())
		list.names.clear();
	prefetcher_.set_list(rules, list);
	const std::lock_guard lock(mutex_);
	has_names_ = !list.names.empty();
	list.names.clear();
	summary_ = std::move(list);
	run_if_needed();
}

void NamePrefetch::add_to(Check &check) const
{
	const names::Prefetcher::Status status = prefetcher_.status();
	if (status.awaited_count != 0) {
		check.ok = false;
		check.detail =
			text("resolving the exact names of groups with any_resolver: ", status.awaited_count,
			     " lookups remain");
		return;
	}
	const auto warn = [&](const auto &...what) {
		check.is_warning = true;
		check.detail += text("; ", what...);
	};
	const std::lock_guard lock(mutex_);
	if (const std::string effect = effect_of(summary_); !effect.empty())
		check.detail += "; " + effect;
	if (summary_.is_cut)
		warn("only the first ", names::PrefetchList::limit_count,
		     " names are resolved ahead of time");
	if (status.unresolved_count != 0)
		warn("the last lookup gave no address for ", status.unresolved_count, " of ",
		     status.name_count, " names, such as ", status.first_unresolved);
	if (status.delay > tolerated_delay)
		warn("lookups are ", status.delay / std::chrono::seconds(1),
		     " s late: check the upstreams, or raise dns.prefetch_queries_per_second");
}

void NamePrefetch::add_metrics(MetricsPage &page) const
{
	const names::Prefetcher::Status status = prefetcher_.status();
	page.gauge("dns_prefetch_names", static_cast<double>(status.name_count),
		   "Names that are resolved ahead of time for any_resolver.");
	page.gauge("dns_prefetch_unresolved_names", static_cast<double>(status.unresolved_count),
		   "Such names whose last lookup gave no address.");
	page.gauge("dns_prefetch_delay_seconds", std::chrono::duration<double>(status.delay).count(),
		   "Time for which the oldest due lookup has waited.");
	page.counter("dns_prefetch_queries_total", status.query_count, "Lookups ahead of time.");
	page.counter("dns_prefetch_failures_total", status.failure_count,
		     "Such lookups that failed and are repeated.");
}

} // namespace neuwerk::daemon
