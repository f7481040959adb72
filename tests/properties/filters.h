// Converts long firewall filter lists to policies, and evaluates them linearly for comparison.
#pragma once

#include "base/result.h"
#include "policy/classifier/intervals.h"
#include "policy/policy.h"
#include "properties/random.h"

#include <array>
#include <istream>
#include <optional>

namespace neuwerk::properties {

struct Filter {
	Network source, destination;
	policy::Interval source_ports{0, 0xffff}, destination_ports{0, 0xffff};
	std::optional<std::uint8_t> protocol;
};

// The format of ClassBench. Ports count only where the protocol may have some.
[[nodiscard]] Result<std::vector<Filter>> read_filters(std::istream &lines);

// Generates nested networks and wide rules among narrow ones, which make a decision diagram grow
// multiplicatively.
[[nodiscard]] std::vector<Filter> random_filters(Random &random, std::size_t count);

// Even filters allow, odd ones deny. A filter joins the last group of its source unless a later group holds
// an overlapping one.
class FilterPolicy {
public:
	explicit FilterPolicy(std::vector<Filter> filters);

	[[nodiscard]] const model::Policy &policy() const
	{
		return policy_;
	}
	[[nodiscard]] std::size_t size() const
	{
		return filters_.size();
	}

	// Returns whether the decision is that of the first matching filter, or names no rule if none
	// matches.
	[[nodiscard]] bool is_right(const model::Packet &packet, const nw_decision &decision) const;

	[[nodiscard]] model::Packet packet_inside(Random &random) const;
	// On the edges of one filter or of several, or one beside them.
	[[nodiscard]] model::Packet packet_on_edges(Random &random) const;

private:
	static constexpr unsigned shelf_bits = 8;
	using Shelves = std::array<std::vector<std::uint32_t>, 1u << shelf_bits>;

	std::vector<Filter> filters_;
	model::Policy policy_{};
	std::vector<std::vector<std::uint32_t>> members_; // filters by group and rule
	// Each filter is in one of these lists: by the first bits of an address, if it has that many.
	Shelves by_source_, by_destination_;
	std::vector<std::uint32_t> wide_;
};

} // namespace neuwerk::properties
