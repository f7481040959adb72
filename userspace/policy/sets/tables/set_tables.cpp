// Repeats a lookup if the writer may have reused its memory meanwhile.
#include "policy/sets/tables/set_tables.h"

#include "base/text.h"
#include "policy/hosts/hosts.h"
#include "path/address_set.h"
#include "policy/sets/tables/layout.h"
#include "policy/sets/tables/search.h"

#include <algorithm>
#include <bit>
#include <functional>
#include <tuple>

namespace neuwerk::sets {

namespace {

constexpr std::string_view set_entry_prefix = "SET"; // Hostnames are in lower case.
constexpr int read_limit_count = 16;                 // A change takes far longer than a lookup.

template <typename Read>
auto read_consistently(const __u64 &version, const Read &read)
{
	for (int attempt = 1;; attempt++) {
		const __u64 before = __atomic_load_n(&version, __ATOMIC_ACQUIRE);
		auto result = read(before);
		nw_rmb();
		if (nw_load(&version) == before || attempt == read_limit_count)
			return result;
	}
}

struct NameHit {
	SetId set;
	std::size_t length; // of the entry's domain
	bool is_exception;
};

std::vector<NameHit> probe(const Layout &memory, NameState state, std::string_view name)
{
	std::vector<NameHit> hits;
	const __u64 *slots = memory.names[state.rebuilds & 1];
	const std::size_t slot_count = std::size_t{1} << std::min(state.slot_bits, name_slot_limit_bits);
	for (NameFlag wanted = covers_self; state.slot_bits != 0 && !name.empty();
	     name = hosts::parent_of(name), wanted = covers_subdomains) {
		const __u64 hash = hash_of_name(name, nw_load(&memory.header.name_seed));
		for (std::size_t step = 0; step < slot_count; step++) {
			const __u64 word = nw_load(&slots[(hash + step) & (slot_count - 1)]);
			if (word == unused_word)
				break;
			if (word >> name_hash_shift == hash && word & wanted)
				hits.push_back({static_cast<SetId>((word >> name_set_shift) % NW_SET_LIMIT),
						name.size(), (word & is_exception) != 0});
		}
	}
	return hits;
}

} // namespace

std::string host_entry_of(SetId set)
{
	return text(set_entry_prefix, set);
}

bool is_set_entry(std::string_view host_entry)
{
	return host_entry.starts_with(set_entry_prefix);
}

nw_set_membership SetTables::sets_of(const Address &address) const
{
	if (!memory_)
		return {};
	return read_consistently(memory_->header.commits, [&](__u64) {
		return search(memory_->nodes, memory_->header.roots, address);
	});
}

std::vector<SetId> SetTables::sets_of(std::string_view name) const
{
	if (!memory_)
		return {};
	std::vector<NameHit> hits = read_consistently(memory_->header.name_state, [&](__u64 state) {
		return probe(*memory_, std::bit_cast<NameState>(state), name);
	});
	std::ranges::sort(hits, std::greater(), [](const NameHit &hit) {
		return std::tuple(hit.set, hit.length, hit.is_exception);
	});
	std::vector<SetId> found;
	for (std::size_t i = 0; i < hits.size(); i++)
		if ((i == 0 || hits[i - 1].set != hits[i].set) && !hits[i].is_exception)
			found.push_back(hits[i].set);
	return found;
}

std::vector<std::uint32_t> SetTables::find_hosts(std::string_view index, std::string_view name,
						 std::optional<std::string_view> except) const
{
	std::vector<std::uint32_t> values = hosts::find(index, name, except);
	std::vector<SetId> found = index.empty() ? std::vector<SetId>() : sets_of(name);
	if (found.empty())
		return values;
	for (const SetId set : except ? sets_of(*except) : std::vector<SetId>())
		std::erase(found, set);
	for (const SetId set : found) // Only the entry for every name covers the root.
		std::ranges::copy(hosts::find(index, host_entry_of(set), ""), std::back_inserter(values));
	std::ranges::sort(values);
	values.erase(std::ranges::unique(values).begin(), values.end());
	return values;
}

bool SetTables::watches_any() const
{
	return memory_ && std::ranges::any_of(memory_->header.watched.sets,
					      [](const __u64 &word) { return nw_load(&word); });
}

bool SetTables::is_watched(const Address &address) const
{
	if (!watches_any())
		return false;
	const nw_set_membership membership = sets_of(address);
	for (std::size_t i = 0; i < std::size(membership.sets); i++)
		if (membership.sets[i] & nw_load(&memory_->header.watched.sets[i]))
			return true;
	return false;
}

bool SetTables::is_watched(std::string_view name) const
{
	return watches_any() && std::ranges::any_of(sets_of(name), [&](SetId set) {
		       return (nw_load(&memory_->header.watched.sets[set / 64]) >> set % 64 & 1) != 0;
	       });
}

} // namespace neuwerk::sets
