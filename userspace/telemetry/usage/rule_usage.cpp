// Maintains the table of rule hits. Its file has a header line, the rows, and a CRC-32C of both.
#include "telemetry/usage/rule_usage.h"

#include "abi/gateway.h"
#include "base/crc32c.h"

#include <algorithm>
#include <bit>
#include <utility>

namespace neuwerk::usage {

namespace {

constexpr std::string_view file_header = "neuwerk rule-hits 1\n";
static_assert(sizeof(RuleCount) == 32 && std::endian::native == std::endian::little, "the file format");

} // namespace

// FNV-1a. The length of the group's id separates the two ids.
RuleKey rule_key(std::string_view group, std::string_view rule)
{
	constexpr RuleKey basis = 0xcbf29ce484222325, prime = 0x100000001b3;
	RuleKey key = (basis ^ group.size()) * prime;
	for (const std::string_view id : {group, rule})
		for (const char byte : id)
			key = (key ^ static_cast<std::uint8_t>(byte)) * prime;
	return key;
}

// An id may be empty. Only the name after the last rule is a null view.
void for_each_rule(const policy::CompiledPolicy &policy,
		   const std::function<void(std::string_view, std::string_view)> &visit)
{
	for (std::size_t group = 0; group < policy.group_count(); group++)
		for (model::Decider at{model::group_number_at(group), 0}; policy.rule_name(at).data();
		     at.rule++)
			if (!policy.rule_name(at).empty())
				visit(policy.group_name(at), policy.rule_name(at));
	for (model::Decider at{NW_INBOUND_GROUP, 0}; policy.rule_name(at).data(); at.rule++)
		visit(policy.group_name(at), policy.rule_name(at));
}

void RuleCount::add(const RuleCount &more)
{
	hits += more.hits;
	last_used_s = std::max(last_used_s, more.last_used_s);
}

RuleCount RuleCounts::of(RuleKey key) const
{
	const auto found = std::ranges::lower_bound(rows, key, {}, &RuleCount::key);
	return found != rows.end() && found->key == key ? *found : RuleCount{key};
}

void RuleCounts::add(const RuleCount &more)
{
	const auto found = std::ranges::lower_bound(rows, more.key, {}, &RuleCount::key);
	if (found != rows.end() && found->key == more.key)
		found->add(more);
}

std::string encode(const RuleCounts &counts)
{
	std::string file(file_header);
	file.append(reinterpret_cast<const char *>(counts.rows.data()),
		    counts.rows.size() * sizeof(RuleCount));
	const std::uint32_t checksum = crc32c(file);
	file.append(reinterpret_cast<const char *>(&checksum), sizeof checksum);
	return file;
}

Result<RuleCounts> decode(std::string_view file)
{
	if (!file.starts_with(file_header))
		return fail(ErrorKind::corrupt, "the file has an unknown format");
	RuleCounts counts{std::vector<RuleCount>((file.size() - file_header.size()) / sizeof(RuleCount))};
	file.copy(reinterpret_cast<char *>(counts.rows.data()), counts.rows.size() * sizeof(RuleCount),
		  file_header.size());
	if (encode(counts) != file)
		return fail(ErrorKind::corrupt, "the file is damaged");
	return counts;
}

void RuleUsage::count(std::string_view group, std::string_view rule, std::uint64_t hits, std::int64_t now_s)
{
	if (rule.empty())
		return;
	const RuleKey key = rule_key(group, rule);
	const std::scoped_lock lock(pending_mutex_);
	if (pending_.size() < pending_limit_count || pending_.contains(key))
		pending_.try_emplace(key, RuleCount{key}).first->second.add({key, hits, now_s});
}

void RuleUsage::update(const std::function<ActivePolicy()> &active_policy, std::int64_t now_s)
{
	const std::scoped_lock lock(table_mutex_);
	std::unique_lock pending_lock(pending_mutex_);
	const auto pending = std::exchange(pending_, {});
	pending_lock.unlock();
	// The policy is read second, so it is at least as new as every pending count.
	if (const auto [generation, policy] = active_policy(); policy && generation != generation_) {
		for (const auto &[key, count] : pending) // A rule that has just been removed was used, too.
			table_.add({key, 0, count.last_used_s});
		follow(*policy, now_s);
		generation_ = generation;
	}
	for (const auto &[key, count] : pending)
		table_.add(count);
	version_ += pending.size();
}

void RuleUsage::follow(const policy::CompiledPolicy &policy, std::int64_t now_s)
{
	RuleCounts next;
	for_each_rule(policy, [&](std::string_view group, std::string_view rule) {
		RuleCount &count = next.rows.emplace_back(table_.of(rule_key(group, rule)));
		if (count.counted_since_s == 0)
			count.counted_since_s = now_s;
	});
	std::ranges::sort(next.rows, {}, &RuleCount::key);
	next.rows.erase(std::ranges::unique(next.rows, {}, &RuleCount::key).begin(), next.rows.end());
	std::vector<RuleCount> removed;
	for (const RuleCount &count : table_.rows)
		if (count.last_used_s != 0 && next.of(count.key).last_used_s == 0)
			removed.push_back(count);
	std::ranges::sort(removed, std::greater(), &RuleCount::last_used_s);
	removed.resize(std::min(removed.size(), removed_limit_count));
	next.rows.insert(next.rows.end(), removed.begin(), removed.end());
	if (!removed.empty())
		std::ranges::sort(next.rows, {}, &RuleCount::key);
	version_ += !std::ranges::equal(next.rows, table_.rows, {}, &RuleCount::key, &RuleCount::key);
	table_ = std::move(next);
}

void RuleUsage::restore(RuleCounts counts)
{
	const std::scoped_lock lock(table_mutex_);
	table_ = std::move(counts);
	generation_ = 0;
}

RuleCounts RuleUsage::counts() const
{
	const std::scoped_lock lock(table_mutex_);
	return table_;
}

std::uint64_t RuleUsage::version() const
{
	const std::scoped_lock lock(table_mutex_);
	return version_;
}

} // namespace neuwerk::usage
