// Resolves the exact names of groups with any_resolver on a background thread, and reports on them.
#pragma once

#include "base/loop_thread.h"
#include "controller/component/component.h"
#include "features/dns/proxy/prefetcher.h"
#include "features/dns/server.h"

namespace neuwerk::daemon {

class NamedSets;
struct Context;

// Safe from every thread.
class NamePrefetch {
public:
	NamePrefetch(const Context &context, const NamedSets &sets, names::Grants &grants, DnsServer &server);

	void start(); // when the DNS proxy runs
	void stop();
	// `rules` are those of `policy`, which has just become active.
	void set_policy(const model::Policy &policy, const names::NameRules &rules);
	void on_answer(const names::Question &question, const names::Answer *answer)
	{
		prefetcher_.on_answer(question, answer);
	}

	void add_to(Check &check) const;
	void add_metrics(MetricsPage &page) const;

private:
	void run_if_needed();

	const Context &context_;
	const NamedSets &sets_;
	DnsServer &server_;
	const bool is_enabled_;
	names::Prefetcher prefetcher_;

	mutable std::mutex mutex_;
	names::PrefetchList summary_; // without its names
	bool has_names_ = false, is_started_ = false;
	std::optional<LoopThread> thread_;
};

} // namespace neuwerk::daemon
