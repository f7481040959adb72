// Counts the hits of each rule by the ids of its group and itself, so that a count survives policy changes.
#pragma once

#include "policy/policy.h"

#include <mutex>
#include <optional>
#include <unordered_map>

namespace neuwerk::usage {

// A hash of both ids. It is stored, and cluster members exchange it.
using RuleKey = std::uint64_t;
[[nodiscard]] RuleKey rule_key(std::string_view group, std::string_view rule);

// Skips rules with an empty id, whose events look like those of a default.
void for_each_rule(const policy::CompiledPolicy &policy,
		   const std::function<void(std::string_view group, std::string_view rule)> &visit);

// Times are Unix time. The file stores this structure.
struct RuleCount {
	RuleKey key = 0;
	std::uint64_t hits = 0;
	std::int64_t last_used_s = 0;     // 0: never
	std::int64_t counted_since_s = 0; // 0: not counted yet

	void add(const RuleCount &more);
};

// A table that is sorted by key.
struct RuleCounts {
	std::vector<RuleCount> rows;

	[[nodiscard]] RuleCount of(RuleKey key) const; // all zero for an unknown rule
	void add(const RuleCount &more);               // ignores an unknown rule
};

[[nodiscard]] std::string encode(const RuleCounts &counts);
[[nodiscard]] Result<RuleCounts> decode(std::string_view file); // fails with corrupt

// Safe from every thread. count() never waits for the work of the other functions.
class RuleUsage {
public:
	static constexpr std::size_t pending_limit_count = 262'144; // rules between two updates
	// Removed rules keep their counts for a rollback. The least recently used ones are forgotten first.
	static constexpr std::size_t removed_limit_count = 100'000;

	// With no hits, it only records that the rule was used.
	void count(std::string_view group, std::string_view rule, std::uint64_t hits, std::int64_t now_s);

	using ActivePolicy = std::pair<std::uint32_t, std::optional<policy::CompiledPolicy>>;
	// Adds the rules of a new generation to the table, and then the pending counts.
	void update(const std::function<ActivePolicy()> &active_policy, std::int64_t now_s);
	void restore(RuleCounts counts);

	[[nodiscard]] RuleCounts counts() const;     // as of the last update
	[[nodiscard]] std::uint64_t version() const; // grows when counts() changes

private:
	void follow(const policy::CompiledPolicy &policy, std::int64_t now_s);

	mutable std::mutex table_mutex_;
	RuleCounts table_;
	std::uint32_t generation_ = 0;
	std::uint64_t version_ = 0;
	std::mutex pending_mutex_; // after table_mutex_
	std::unordered_map<RuleKey, RuleCount> pending_;
};

} // namespace neuwerk::usage
