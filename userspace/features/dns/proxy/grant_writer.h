// Translates grants into the words of the map `grants` (abi/grant.h).
//
// XDP denies an address by name only while the deny rule covers all of its known names. Otherwise the poller
// decides by the server name, so that a denied name does not take its neighbours on a CDN with it.
#pragma once

#include "features/dns/proxy/grant_table.h"
#include "policy/dns/rules.h"

#include <map>

namespace neuwerk::names {

class GrantWriter {
public:
	struct Name {
		model::GroupNumber group;
		std::uint64_t hash;
		const Membership &membership;
	};

	// Without slots it accepts everything and writes nothing.
	GrantWriter(std::span<__u64> slots, std::uint64_t seed) : table_(slots, seed), seed_(seed) {}

	// `name_count` is the number of grants that the address has afterwards. False: the table is full, and
	// nothing has changed.
	[[nodiscard]] bool add(const Name &name, const Address &address, std::uint32_t name_count);
	void remove(const Name &name, const Address &address, std::uint32_t name_count);

	// Denies a server name at every address. `written` holds the words of the previous call for this
	// name.
	void deny_server_name(std::uint64_t name_hash, std::span<const std::uint32_t> denials,
			      std::vector<std::uint64_t> &written);

	[[nodiscard]] std::size_t word_count() const
	{
		return table_.size();
	}

private:
	using Words = std::vector<std::uint64_t>;
	[[nodiscard]] Words address_words(const Name &name, const Address &address) const;
	[[nodiscard]] std::uint32_t number_of(const Address &address) const;
	[[nodiscard]] bool add_all(const Words &words);
	void remove_all(std::span<const std::uint64_t> words);
	void update_denials(std::uint32_t number, std::uint32_t name_count);

	GrantTable table_;
	std::uint64_t seed_;
	std::map<std::uint64_t, std::uint32_t> denied_counts_; // the grants that a deny rule covers, by word
};

} // namespace neuwerk::names
