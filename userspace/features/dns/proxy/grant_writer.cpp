// Adds and removes all words of one grant together.
#include "features/dns/proxy/grant_writer.h"

#include "policy/model/abi_address.h"
#include "path/grant.h"

#include <algorithm>
#include <utility>

namespace neuwerk::names {

namespace {

std::vector<std::uint64_t> set_words(const GrantWriter::Name &name, const Address &address,
				     std::uint32_t number)
{
	const auto group = static_cast<std::uint16_t>(name.group);
	std::vector<std::uint64_t> words;
	for (const std::uint64_t denial : name.membership.denials)
		for (const std::uint64_t hash : {std::uint64_t{0}, name.hash})
			words.push_back(nw_denial_word(std::uint64_t{number} << 32 | denial, hash));
	for (const std::uint32_t denial : name.membership.intercepted)
		words.push_back(std::uint64_t{number} << 32 | denial);
	for (const std::uint16_t set : name.membership.pattern_sets)
		if (name.membership.has(set, address))
			words.push_back(nw_named_word(nw_grant_word(number, group, set), name.hash));
	for (const std::uint16_t set : name.membership.sets)
		if (name.membership.has(set, address))
			words.push_back(nw_grant_word(number, group, set));
	return words;
}

} // namespace

GrantWriter::Words GrantWriter::address_words(const Name &name, const Address &address) const
{
	if (address.is_ipv4() || (name.membership.sets.empty() && name.membership.denials.empty()))
		return {};
	const nw_address wide = model::to_abi(address);
	return {nw_ipv6_word(&wide, seed_), nw_ipv6_word(&wide, ~seed_)};
}

std::uint32_t GrantWriter::number_of(const Address &address) const
{
	const nw_address wide = model::to_abi(address);
	return address.is_ipv4()
		       ? address.to_ipv4()
		       : NW_GRANT_IPV6_FIRST +
				 table_.slot_of(nw_ipv6_word(&wide, seed_)).value_or(NW_GRANT_SLOTS);
}

bool GrantWriter::add_all(const Words &words)
{
	for (std::size_t count = 0; count < words.size(); count++)
		if (!table_.add(words[count])) {
			remove_all(std::span(words).first(count));
			return false;
		}
	return true;
}

void GrantWriter::remove_all(std::span<const std::uint64_t> words)
{
	for (auto word = words.rbegin(); word != words.rend(); ++word)
		table_.remove(*word);
}

bool GrantWriter::add(const Name &name, const Address &address, std::uint32_t name_count)
{
	if (!table_.has_slots())
		return true;
	if (!add_all(address_words(name, address)))
		return false;
	const std::uint32_t number = number_of(address);
	if (!add_all(set_words(name, address, number))) {
		remove_all(address_words(name, address));
		return false;
	}
	for (const std::uint32_t denial : name.membership.denials)
		if (!std::ranges::binary_search(name.membership.intercepted, denial))
			denied_counts_[std::uint64_t{number} << 32 | denial]++;
	update_denials(number, name_count);
	return true;
}

void GrantWriter::remove(const Name &name, const Address &address, std::uint32_t name_count)
{
	if (!table_.has_slots())
		return;
	const std::uint32_t number = number_of(address);
	remove_all(set_words(name, address, number));
	for (const std::uint32_t denial : name.membership.denials)
		if (!std::ranges::binary_search(name.membership.intercepted, denial))
			denied_counts_[std::uint64_t{number} << 32 | denial]--;
	update_denials(number, name_count);
	remove_all(address_words(name, address));
}

void GrantWriter::deny_server_name(std::uint64_t name_hash, std::span<const std::uint32_t> denials,
				   Words &written)
{
	Words words;
	for (const std::uint64_t denial : denials)
		words.push_back(nw_denial_word(denial, name_hash));
	if (!table_.has_slots() || words == written)
		return;
	if (!add_all(words))
		words.clear();
	remove_all(std::exchange(written, std::move(words)));
}

// If the table has no space for such a word, the poller still denies the flow.
void GrantWriter::update_denials(std::uint32_t number, std::uint32_t name_count)
{
	auto denial = denied_counts_.lower_bound(std::uint64_t{number} << 32);
	while (denial != denied_counts_.end() && denial->first >> 32 == number) {
		const auto [word, count] = *denial;
		if (count == 0 || count != name_count)
			table_.remove(word);
		else if (!table_.slot_of(word))
			(void)table_.add(word);
		denial = count == 0 ? denied_counts_.erase(denial) : std::next(denial);
	}
}

} // namespace neuwerk::names
