// Schedules the lookups of a PrefetchList, and turns their answers into grants.
//
// 1. A name without a grant is asked first, and its A record before any AAAA record.
// 2. A name is asked again a second after its TTL has ended, when the upstream's cache has dropped it.
// 3. A failed lookup is repeated at growing intervals. It removes no grant.
// 4. A token bucket limits the rate, and few lookups are open at once.
#pragma once

#include "features/dns/proxy/grants.h"
#include "policy/dns/any_resolver.h"

namespace neuwerk::names {

struct Answer;

// Safe from every thread.
class Prefetcher {
public:
	using Seconds = std::chrono::seconds;
	static constexpr Seconds shortest_interval{5}, longest_interval{300};
	static constexpr Seconds empty_interval{30}; // at least, after an answer without a usable address
	static constexpr Seconds longest_retry{30};
	static constexpr Seconds lost_timeout{10};           // A lookup without an outcome has then failed.
	static constexpr Seconds start_timeout{20};          // for which a start waits for the first answers
	static constexpr std::size_t open_limit_count = 150; // Azure's resolver takes 200 from one machine.
	static constexpr Duration period = std::chrono::milliseconds(50); // of take_due()

	Prefetcher(const Clock &clock, Grants &grants, const Settings &settings,
		   std::uint32_t queries_per_second);

	// Call it after each change of the rules. A name keeps its schedule unless it has a new group.
	void set_list(const NameRules &rules, const PrefetchList &list);
	// Returns the questions to send now.
	[[nodiscard]] std::vector<Question> take_due();
	// `answer` is null if no upstream gave one. It ignores a question that is not in the list.
	void on_answer(const Question &question, const Answer *answer);

	struct Status {
		std::size_t name_count = 0;
		std::size_t awaited_count = 0;     // lookups that the start still waits for
		std::size_t unresolved_count = 0;  // names whose last lookups all gave no address
		std::string first_unresolved = {}; // one of them, with the reason
		Duration delay{};                  // of the most overdue lookup
		std::uint64_t query_count = 0, failure_count = 0;
	};
	[[nodiscard]] Status status() const;

private:
	struct Lookup;
	using Lookups = std::map<Question, Lookup>;
	using Queue = std::multimap<Instant, const Question *>;
	struct Lookup {
		std::vector<model::GroupNumber> groups;
		Instant due{};
		std::optional<Queue::iterator> queued = {}; // none: it is open
		const char *problem = nullptr;              // why the last lookup opened no address
		std::uint8_t failure_count = 0;             // in a row
		bool is_awaited = false;
	};

	[[nodiscard]] Lookup carried_over(const Question &question, const NameRules &rules,
					  const std::vector<model::GroupNumber> &groups) const;
	void await_first_answers();
	void schedule(Lookups::iterator lookup, Instant due);
	void retry(Lookups::iterator lookup, const char *problem);
	[[nodiscard]] Result<bool> record(const GrantPolicy &policy, Lookups::iterator lookup,
					  const Answer &answer);

	const Clock &clock_;
	Grants &grants_;
	const Settings &settings_;
	const Duration query_interval_;

	mutable std::mutex mutex_;
	NameRules rules_; // The group numbers of the lookups refer to these.
	Lookups lookups_;
	Queue queue_;
	std::map<Question, Instant> open_; // with the time of the query
	Instant next_query_{}, list_time_{};
	std::optional<Instant> start_end_;
	std::uint64_t query_count_ = 0, failure_count_ = 0;
};

} // namespace neuwerk::names
