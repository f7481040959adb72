// Keeps, for one fabric, the signed events that determine each current restriction.
//
// A renewal replaces the event before it, so the size depends on the number of subjects and not on the number
// of events. Changes are numbered, and a member fetches those after the last number that it has seen.
#pragma once

#include "controller/modes/fabric/restrictions.h"

namespace neuwerk::daemon {

class SignedRestrictions {
public:
	static constexpr std::size_t page_limit_count = 512;
	enum class Novelty { obsolete, held, newer };
	struct Page {
		std::vector<std::string> records;
		std::uint64_t sequence; // The next page starts after it.
		bool has_more = false;
	};

	// These two take a normalised restriction and the signed event that it was read from.
	[[nodiscard]] Novelty novelty_of(const RestrictionKind &kind, const Restriction &update,
					 const std::string &record) const;
	// Returns the keys under which the record is now kept.
	std::vector<std::string> add(const RestrictionKind &kind, const Restriction &update,
				     const std::string &record);
	void forget_old(std::int64_t now_ms);

	[[nodiscard]] std::vector<std::string> records_of(const RestrictionKind &kind,
							  const Restriction &restriction) const;
	// A reader with the same checksum lacks nothing.
	[[nodiscard]] Page changes_after(std::uint64_t sequence, std::uint64_t readers_checksum) const;
	[[nodiscard]] std::uint64_t checksum() const
	{
		return checksum_;
	}

private:
	using Rank = std::pair<std::uint64_t, std::uint64_t>;
	struct Entry {
		Rank rank;
		std::string record;
		std::int64_t kept_until_ms = 0;
		std::uint64_t sequence = 0;
	};
	[[nodiscard]] static std::map<std::string, Rank> ranks_of(const RestrictionKind &kind,
								  const Restriction &update);
	void unlist(const Entry &entry);

	std::map<std::string, Entry> entries_; // at most two for each entry of Restrictions
	std::map<std::uint64_t, std::string> keys_by_sequence_;
	std::uint64_t last_sequence_ = 0, checksum_ = 0;
};

} // namespace neuwerk::daemon
