// Ranks the events of a subject as Restrictions::merge() does, and keeps the highest.
#include "controller/modes/fabric/signed_restrictions.h"

#include "base/text.h"

#include <xxhash.h>
#include <tuple>

namespace neuwerk::daemon {

namespace {

std::uint64_t record_checksum(const std::string &record)
{
	return XXH3_64bits(record.data(), record.size());
}

} // namespace

// The start and the end of a growing restriction can come from different events.
auto SignedRestrictions::ranks_of(const RestrictionKind &kind, const Restriction &update)
	-> std::map<std::string, Rank>
{
	const auto until_ms = static_cast<std::uint64_t>(std::max<std::int64_t>(update.until_ms, 0));
	std::map<std::string, Rank> ranks;
	if (!kind.lifted_by.empty() || kind.grows_with_start)
		ranks[text("latest ", kind.topic, ' ', update.subject)] = {update.stamp, until_ms};
	if (kind.lifted_by.empty())
		ranks[text("longest ", kind.topic, ' ', update.subject)] = {until_ms, update.stamp};
	return ranks;
}

SignedRestrictions::Novelty SignedRestrictions::novelty_of(const RestrictionKind &kind,
							   const Restriction &update,
							   const std::string &record) const
{
	Novelty novelty = Novelty::obsolete;
	for (const auto &[key, rank] : ranks_of(kind, update)) {
		const auto held = entries_.find(key);
		if (held == entries_.end() ||
		    std::tie(rank, record) > std::tie(held->second.rank, held->second.record))
			return Novelty::newer;
		if (held->second.record == record)
			novelty = Novelty::held;
	}
	return novelty;
}

std::vector<std::string> SignedRestrictions::add(const RestrictionKind &kind, const Restriction &update,
						 const std::string &record)
{
	std::vector<std::string> keys;
	for (const auto &[key, rank] : ranks_of(kind, update)) {
		Entry &entry = entries_[key];
		if (std::tie(rank, record) <= std::tie(entry.rank, entry.record))
			continue;
		unlist(entry);
		entry = {rank, record, update.kept_until_ms(), ++last_sequence_};
		keys_by_sequence_[entry.sequence] = key;
		checksum_ += record_checksum(record);
		keys.push_back(key);
	}
	return keys;
}

void SignedRestrictions::unlist(const Entry &entry)
{
	if (keys_by_sequence_.erase(entry.sequence) != 0)
		checksum_ -= record_checksum(entry.record);
}

void SignedRestrictions::forget_old(std::int64_t now_ms)
{
	std::erase_if(entries_, [&](const auto &pair) {
		const bool is_old = pair.second.kept_until_ms <= now_ms;
		if (is_old)
			unlist(pair.second);
		return is_old;
	});
}

std::vector<std::string> SignedRestrictions::records_of(const RestrictionKind &kind,
							const Restriction &restriction) const
{
	std::vector<std::string> records;
	for (const auto &[key, rank] : ranks_of(kind, restriction))
		if (const auto held = entries_.find(key); held != entries_.end())
			records.push_back(held->second.record);
	return records;
}

SignedRestrictions::Page SignedRestrictions::changes_after(std::uint64_t sequence,
							   std::uint64_t readers_checksum) const
{
	Page page{{}, last_sequence_};
	if (readers_checksum == checksum_)
		return page;
	for (auto next = keys_by_sequence_.upper_bound(sequence); next != keys_by_sequence_.end(); ++next) {
		if (page.records.size() == page_limit_count)
			return {std::move(page.records), next->first - 1, true};
		page.records.push_back(entries_.at(next->second).record);
	}
	return page;
}

} // namespace neuwerk::daemon
