// Looks a server name up in the index of hosts and in the map `grants`.
#include "dataplane/flows/name_condition.h"

#include "dataplane/flows/tracker_context.h"
#include "policy/hosts/marks.h"
#include "policy/model/abi_address.h"
#include "policy/model/bank_tail.h"
#include "policy/model/private_addresses.h"

#include <algorithm>

namespace neuwerk::dataplane {

namespace {

constexpr std::uint64_t at_any_address = 0xffff'ffff; // The word of a denied alias has the address 0.

model::BankTail hosts_in(const DataplaneMemory &memory, std::uint32_t generation)
{
	return model::read_bank_tail(memory.nodes, generation);
}

} // namespace

bool has_hosts(const DataplaneMemory &memory, std::uint32_t generation)
{
	return !hosts_in(memory, generation).hosts_index.empty();
}

bool denies_by_name(const DataplaneMemory &memory, std::uint32_t generation)
{
	return hosts_in(memory, generation).has_denials;
}

bool has_any_resolver(const DataplaneMemory &memory, std::uint32_t generation)
{
	return hosts_in(memory, generation).has_any_resolver;
}

NameCondition::NameCondition(const DataplaneMemory &memory, std::uint32_t generation, Kind kind,
			     std::string_view name)
    : memory_(memory), kind_(kind == Kind::tunnelled ? Kind::named : kind),
      lacks_server_name_(kind == Kind::nameless_hello || kind == Kind::tunnelled),
      has_denials_(denies_by_name(memory, generation)),
      has_any_resolver_(has_any_resolver(memory, generation))
{
	if (lacks_server_name_)
		admitting_nameless_ =
			hosts::find_mark(hosts_in(memory, generation).hosts_index, hosts::nameless_mark);
	if (kind == Kind::unlisted)
		name = "unlisted.invalid";
	else if (kind_ != Kind::named)
		return;
	hash_ = nw_name_hash(name.data(), name.size(), memory.config->hash_seed);
	covering_ = memory.sets.find_hosts(hosts_in(memory, generation).hosts_index, name);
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
	if ((kind_ != Kind::named && kind_ != Kind::unreadable) ||
	    (!binds_loose_set && static_cast<std::uint16_t>(word) == NW_GRANT_SET_LOOSE))
		return true;
	return kind_ == Kind::named && (covers(word) || has_word(nw_named_word(word, hash_), first_slot));
}

// A loose grant holds for any server name, and so for none.
bool NameCondition::needs_server_name(const nw_decision &decision) const
{
	return lacks_server_name_ && decision.verdict == NW_VERDICT_forwarded_in_xdp &&
	       (decision.flags & (NW_DECISION_CHECKS_NAME | NW_DECISION_RAW_DENY)) ==
		       NW_DECISION_CHECKS_NAME &&
	       decision.grant_set != NW_GRANT_SET_LOOSE &&
	       !std::ranges::binary_search(
		       admitting_nameless_,
		       static_cast<std::uint32_t>(nw_grant_word(0, decision.group, decision.grant_set)));
}

// A pending name may turn out to be one that a rule only reports, so that rule counts then.
bool NameCondition::skips(const nw_decision &decision, std::uint64_t word, std::uint32_t first_slot) const
{
	const bool has_tls = decision.flags & NW_DECISION_HAS_TLS;
	if (has_tls &&
	    (is_not_tls || (hopes_for_tls_allow && decision.verdict != NW_VERDICT_forwarded_in_xdp)))
		return true;
	if (!nw_only_reports(&decision) || has_tls || kind_ == Kind::pending)
		return needs_server_name(decision);
	if (!reporter && kind_ == Kind::named && denies(decision, word, first_slot))
		reporter = &decision;
	return true;
}

// The poller sees only flows to addresses that are open, so a rule with any_resolver needs no grant here.
std::uint32_t NameCondition::first_match(GroupDecisions group, std::uint64_t key,
					 std::uint32_t first_slot) const
{
	const bool may_need_no_grant = has_denials_ || has_any_resolver_ || hopes_for_tls_allow;
	for (std::uint32_t index = may_need_no_grant ? group.first : group.granted;
	     index < group.end && index < memory_.decisions.size(); index++) {
		const nw_decision &decision = memory_.decisions[index];
		const std::uint64_t word = key >> 16 << 16 | decision.grant_set;
		if (skips(decision, word, first_slot))
			continue;
		if (hopes_for_tls_allow && (nw_needs_no_grant(&decision) || nw_takes_any_resolver(&decision)))
			return index;
		// Without a grant, the guard that follows an intercepting rule decides.
		if ((!(decision.flags & NW_DECISION_HAS_TLS) && denies(decision, word, first_slot)) ||
		    (nw_takes_any_resolver(&decision) &&
		     (kind_ == Kind::pending || (kind_ == Kind::named && covers(word)))))
			return index;
		if (index < group.granted || (kind_ == Kind::unlisted && nw_is_name_denial(&decision)))
			continue;
		if (index == group.granted || (has_word(word, first_slot) && takes_grant(word, first_slot)))
			return index;
	}
	return group.end;
}

bool NameCondition::denies(const nw_decision &decision, std::uint64_t word, std::uint32_t first_slot) const
{
	if (!(decision.flags & NW_DECISION_DENIES_NAME))
		return false;
	// A deny in audit mode allows the flow, so an unreadable name must not get its benefit.
	if (kind_ == Kind::unreadable)
		return decision.verdict != NW_VERDICT_forwarded_in_xdp;
	return kind_ == Kind::pending || covers(word) || has_word(nw_denial_word(word, hash_), first_slot) ||
	       (kind_ == Kind::named && has_word(nw_denial_word(word & at_any_address, hash_), first_slot));
}

NamedDestination::NamedDestination(const DataplaneMemory &memory, std::uint32_t generation,
				   const nw_address &address, NameCondition::Kind kind, std::string_view name,
				   bool is_granted)
    : condition_(memory, generation, kind, name), hosts_index_(hosts_in(memory, generation).hosts_index),
      name_(name), is_private_(model::is_private_destination(model::from_abi(address))),
      first_slot_(generation & 1 ? NW_GRANT_SLOTS : 0), is_granted_(is_granted)
{
	const Environment current{&memory, nullptr, nullptr, 0};
	const EnvironmentScope scope(current);
	const nw_tuple tuple{.destination = address};
	address_ = nw_grant_address(&tuple, generation & 1);
}

bool NamedDestination::covers(const nw_decision &decision) const
{
	return condition_.covers(nw_grant_word(address_, decision.group, decision.grant_set));
}

bool NamedDestination::has_assumed_grant(std::uint64_t word) const
{
	return is_granted_ && condition_.covers(word) &&
	       (!is_private_ ||
		hosts::opens_private_address(hosts_index_, static_cast<std::uint32_t>(word), name_));
}

bool NamedDestination::fits(const nw_decision &decision) const
{
	const Environment current{&condition_.memory_, nullptr, nullptr, 0};
	const EnvironmentScope scope(current);
	const std::uint64_t word = nw_grant_word(address_, decision.group, decision.grant_set);
	if (!(decision.flags & (NW_DECISION_CHECKS_NAME | NW_DECISION_HAS_TLS))) // Names are not checked.
		return condition_.has_word(word, first_slot_) || has_assumed_grant(word);
	if (condition_.denies(decision, word, first_slot_) || has_assumed_grant(word))
		return true;
	return condition_.has_word(word, first_slot_) && condition_.takes_grant(word, first_slot_);
}

} // namespace neuwerk::dataplane
