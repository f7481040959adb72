// Defines the shared memory that SetFile writes and SetTables reads.
//
// The memory is sparse, so only the parts in use take space. Its size is fixed, because the poller and the
// proxy cannot map it again after they have dropped their privileges.
#pragma once

#include "abi/address_set.h"
#include "path/grant.h"

#include <cstdint>
#include <string_view>

namespace neuwerk::sets {

inline constexpr std::uint32_t name_slot_limit_bits = 22;

struct Header {
	__u64 roots;      // as in nw_set_node
	__u64 commits;    // counts the changes of `roots`; a node is reused only after one
	__u64 name_state; // a NameState
	__u64 name_seed;
	nw_set_membership watched; // the sets whose members are reported for each new flow
};

struct NameState {
	std::uint32_t slot_bits; // 0: there are no names
	std::uint32_t rebuilds;  // Its lowest bit selects the bank.
};

struct Layout {
	Header header;
	char padding[(1 << 16) - sizeof(Header)]; // The banks start at a page.
	// Hash tables with linear probing. A word is hash << 16 | set << 6 | NameFlag.
	__u64 names[2][std::size_t{1} << name_slot_limit_bits];
	nw_set_node nodes[NW_SET_NODE_LIMIT]; // a copy of the map `address_sets`
};

enum NameFlag : std::uint8_t { covers_self = 1, covers_subdomains = 2, is_exception = 4 };
inline constexpr __u64 unused_word = 0, erased_word = 1;
inline constexpr int name_hash_shift = 16, name_set_shift = 6;

[[nodiscard]] inline __u64 hash_of_name(std::string_view name, __u64 seed)
{
	return nw_name_hash(name.data(), name.size(), seed) >> name_hash_shift |
	       __u64{1} << (63 - name_hash_shift);
}

} // namespace neuwerk::sets
