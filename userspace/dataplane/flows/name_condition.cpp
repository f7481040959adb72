// Looks a server name up in the index of hosts and in the map `grants`.
#include "dataplane/flows/name_condition.h"

#include "dataplane/flows/visit.h"
#include "hosts/hosts.h"

#include <algorithm>

namespace neuwerk::dataplane {

namespace {

constexpr std::uint64_t at_any_address = 0xffff'ffff; // The word of a denied alias has the address 0.

struct PublishedHosts {
	std::string_view index;
	bool has_denials = false;
};

PublishedHosts hosts_in(const DataplaneMemory &memory, std::uint32_t generation)
{
	const std::size_t count = memory.nodes.size() / 2;
	std::string_view bank(reinterpret_cast<const char *>(memory.nodes.data() + (generation & 1) * count),
			      count * sizeof(nw_policy_node));
	nw_hosts_trailer trailer{};
	if (bank.empty())
		return {};
	bank.copy(reinterpret_cast<char *>(&trailer), sizeof trailer, bank.size() - sizeof trailer);
	bank.remove_suffix(sizeof trailer);
	if (trailer.index_bytes > bank.size())
		return {};
	return {bank.substr(bank.size() - trailer.index_bytes), trailer.has_denials != 0};
}

} // namespace

bool has_hosts(const DataplaneMemory &memory, std::uint32_t generation)
{
	return !hosts_in(memory, generation).index.empty();
}

bool denies_by_name(const DataplaneMemory &memory, std::uint32_t generation)
{
	return hosts_in(memory, generation).has_denials;
}

NameCondition::NameCondition(const DataplaneMemory &memory, std::uint32_t generation, Kind kind,
			     std::string_view name)
    : memory_(memory), kind_(kind), has_denials_(denies_by_name(memory, generation))
{
	if (kind != Kind::named)
		return;
	hash_ = nw_name_hash(name.data(), name.size(), memory.config->hash_seed);
	covering_ = hosts::find(hosts_in(memory, generation).index, name);
}

bool NameCondition::covers(std::uint64_t word) const
{
	return std::ranges::binary_search(covering_, static_cast<std::uint32_t>(word));
}

bool NameCondition::has_word(std::uint64_t word, std::uint32_t first_slot) const
{
	return nw_find_word(word, first_slot, memory_.config->hash_seed) != NW_GRANT_SLOTS;
}

bool NameCondition::takes_grant(std::uint64_t word, std::uint32_t first_slot) const
{
	if (kind_ == Kind::pending || kind_ == Kind::nameless ||
	    (!binds_loose_set && static_cast<std::uint16_t>(word) == NW_GRANT_SET_LOOSE))
		return true;
	return kind_ == Kind::named && (covers(word) || has_word(nw_named_word(word, hash_), first_slot));
}

std::uint32_t NameCondition::first_denial(std::uint32_t first, std::uint32_t end, std::uint64_t key,
					  std::uint32_t first_slot) const
{
	for (; has_denials_ && first < end && first < memory_.decisions.size(); first++) {
		const nw_decision &decision = memory_.decisions[first];
		if (!(decision.flags & NW_DECISION_DENIES_NAME))
			continue;
		// A deny in audit mode allows the flow, so an unreadable name must not get its benefit.
		if (kind_ == Kind::unreadable && decision.verdict == NW_VERDICT_forwarded_in_xdp)
			continue;
		const std::uint64_t word = key >> 16 << 16 | decision.grant_set;
		if (kind_ == Kind::pending || kind_ == Kind::unreadable || covers(word) ||
		    has_word(nw_denial_word(word, hash_), first_slot) ||
		    (kind_ == Kind::named &&
		     has_word(nw_denial_word(word & at_any_address, hash_), first_slot)))
			return first;
	}
	return end;
}

} // namespace neuwerk::dataplane
