// Keeps named sets of prefixes and their shared lookup table consistent. It does no I/O and has no lock.
//
// A change reaches packets completely or not at all. A change of any set but the blocks also makes
// established flows evaluate the policy again; the pipeline checks blocks for every packet.
#pragma once

#include "controller/sets/addresses/node_pool.h"
#include "controller/sets/addresses/prefix_set.h"

#include <optional>

namespace neuwerk::address_sets {

inline constexpr const char *blocks_set = "blocks";         // has the id NW_SET_BLOCKS
inline constexpr std::size_t entry_limit_count = 2'000'000; // of all sets together

struct SetInfo {
	std::string name;
	std::uint32_t id; // the set's bit in nw_set_membership; a restart keeps it
	std::size_t entry_count;
	// An earlier process wrote the set. It is enforced, but its entries are unknown until replace().
	bool is_inherited;
};

struct Match {
	std::string set;
	std::vector<Entry> entries; // that contain the address, widest first
};

class SetStore {
public:
	// Inherits the sets that `memory` holds.
	SetStore(dataplane::SetMemory &memory, const Clock &clock,
		 std::size_t entry_limit = entry_limit_count);

	// Both create the set if necessary. They fail with resource_exhausted at a limit.
	[[nodiscard]] Result<> replace(const std::string &name, std::vector<Entry> content);
	// An entry in both lists is added. Fails with conflict for an inherited set.
	[[nodiscard]] Result<> update(const std::string &name, std::vector<Entry> add,
				      std::vector<Entry> remove);
	// Deletes a set and frees its id.
	[[nodiscard]] Result<> erase(const std::string &name);
	[[nodiscard]] Result<> remove_expired();

	// Returns the sets in which the packet pipeline finds an address, by name.
	[[nodiscard]] std::vector<Match> lookup(const Address &address) const;
	[[nodiscard]] std::vector<SetInfo> list() const;
	[[nodiscard]] std::optional<SetInfo> find(const std::string &name) const;
	[[nodiscard]] std::size_t table_bytes() const;

private:
	struct Set {
		std::uint32_t id = NW_SET_LIMIT; // none yet
		bool is_inherited = false;
		PrefixSet entries = {};
	};

	[[nodiscard]] Result<> check(const std::string &name, std::span<const Entry> entries) const;
	[[nodiscard]] Result<> check_count(const std::string &name, std::size_t entry_count) const;
	[[nodiscard]] Result<> apply(const std::string &name, const Difference &difference);
	[[nodiscard]] Result<> assign_id(const std::string &name, Set &set);
	[[nodiscard]] char *stored_name(std::uint32_t id) const;
	void forget(const std::string &name);

	dataplane::SetMemory &memory_;
	const Clock &clock_;
	const std::size_t entry_limit_;
	std::size_t entry_count_ = 0;
	NodePool pool_{memory_};
	std::map<std::string, Set> sets_;
};

} // namespace neuwerk::address_sets
