// Represents a policy as one ordered list. The first entry whose four sets contain the packet decides.
#pragma once

#include "path/inspect.h"
#include "policy/model/decider.h"
#include "policy/classifier/ipv6_ranges.h"

#include <array>
#include <cstdint>
#include <string>
#include <vector>

namespace neuwerk::policy {

// Largest value of each field, by enum nw_field.
inline constexpr std::array<std::uint32_t, NW_FIELD_COUNT> field_max = {0xffffffff, 0xffffffff, 0x00ffffff,
									0xffff};

inline constexpr std::uint32_t full_set = 0; // the index of the set that holds every value of its field

struct Entry {
	std::array<std::uint32_t, NW_FIELD_COUNT> set; // indices into Entries::sets of that field
	nw_decision decision;                          // without the audit part
	// Whether the audit-only second pass stops here, and what it then finds.
	bool in_audit_pass;
	bool audit_denies;
	model::GroupNumber group; // NW_NO_GROUP for the entries before and after the groups
	bool is_audited = false;
	std::uint16_t address_set = 0; // must contain the address; 0: none has to
	bool has_empty_tls = false;    // `tls: {}`

	// An entry without a grant set that only reports takes no part in the first pass.
	[[nodiscard]] bool is_only_in_audit_pass() const
	{
		return audit_denies && nw_only_reports(&decision);
	}

	// Whether nothing from this field on can keep a packet from matching, apart from the address set.
	[[nodiscard]] bool is_free_from(std::size_t field) const
	{
		if (decision.grant_set != 0)
			return false;
		while (field < set.size())
			if (set[field++] != full_set)
				return false;
		return true;
	}
};

// What the numbers of the two address fields mean. Both are empty, or neither.
struct Families {
	Ipv6Ranges source, destination;

	bool operator==(const Families &) const = default;
};

// A model::SourceAlias in the numbers of the source field.
struct Alias {
	std::uint16_t set;
	Intervals clients;
	std::uint32_t number;
};

struct Entries {
	std::vector<Entry> entries;
	std::array<std::vector<Intervals>, NW_FIELD_COUNT> sets;
	bool has_audit_rules = false;
	Families families = {};
	std::vector<Alias> aliases = {}; // They need `families`.
};

// Work that the compiler may do, in units of about 5 ns; a stored 8 bytes costs 16. Bounds time and memory
// against documents that are made to explode. Charged to groups, so that the error can name one.
class Work {
public:
	static constexpr std::uint64_t whole_limit = 1u << 29;

	explicit Work(std::uint64_t limit = whole_limit) : limit_(limit) {}

	void charge(model::GroupNumber group, std::uint64_t units);
	[[nodiscard]] bool is_spent() const
	{
		return spent_ > limit_;
	}
	[[nodiscard]] bool is_half_spent() const
	{
		return spent_ > limit_ / 2;
	}
	[[nodiscard]] model::GroupNumber busiest_group() const;

	std::vector<model::Decider> left_over; // rules that no tree could hold, in the order of evaluation

private:
	std::uint64_t limit_, spent_ = 0;
	std::vector<std::uint64_t> by_group_;
};

} // namespace neuwerk::policy
