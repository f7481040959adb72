// Finds the sets that contain an address or a hostname, without a lock, in any process of the node.
#pragma once

#include "abi/address_set.h"
#include "base/ip.h"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::sets {

using SetId = std::uint16_t; // below NW_SET_LIMIT; an address set and a name set can share one

// In the index of match.hosts, this entry stands for all names of a set. No hostname equals it.
[[nodiscard]] std::string host_entry_of(SetId set);
[[nodiscard]] bool is_set_entry(std::string_view host_entry);

struct Layout;

// A view of a SetFile, which must outlive it. By default all sets are empty.
class SetTables {
public:
	explicit SetTables(const Layout *memory) : memory_(memory) {}
	SetTables() = default;

	[[nodiscard]] nw_set_membership sets_of(const Address &address) const;
	// The most specific entry of a set decides, and among equal ones an exception.
	[[nodiscard]] std::vector<SetId> sets_of(std::string_view name) const;
	// The same as hosts::find(), including the entries that stand for a set.
	[[nodiscard]] std::vector<std::uint32_t>
	find_hosts(std::string_view index, std::string_view name,
		   std::optional<std::string_view> except = {}) const;

	// Both return whether it is in a set of SetFile::watch().
	[[nodiscard]] bool is_watched(const Address &address) const;
	[[nodiscard]] bool is_watched(std::string_view name) const;

private:
	[[nodiscard]] bool watches_any() const;

	const Layout *memory_ = nullptr;
};

} // namespace neuwerk::sets
