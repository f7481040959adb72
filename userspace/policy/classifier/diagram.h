// Collects the nodes and decisions of a diagram, deduplicates them and enforces the budget.
#pragma once

#include "abi/policy.h"
#include "policy/classifier/classifier.h"

#include <boost/unordered/unordered_flat_map.hpp>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

namespace neuwerk::policy {

// From `key` up to the next slice's key, the search goes on at `ref`.
struct Slice {
	std::uint32_t key;
	std::uint32_t ref;
};

class Diagram {
public:
	// Appends to the existing tables.
	explicit Diagram(Budget budget, std::vector<nw_policy_node> nodes = {},
			 std::vector<nw_decision> decisions = {})
	    : budget_(budget), nodes_(std::move(nodes)), depths_(nodes_.size()),
	      decisions_(std::move(decisions))
	{
	}

	// The reference of a search over ascending slices, the first of which starts at 0. One slice needs no
	// node.
	[[nodiscard]] std::uint32_t add_field(nw_field field, std::vector<Slice> slices);
	// The reference of a search for the first set that contains the address. Each key is the id of a set.
	[[nodiscard]] std::uint32_t add_set_tests(std::span<const Slice> tests, std::uint32_t otherwise);
	[[nodiscard]] std::uint32_t add_decision(const nw_decision &decision);
	// Adds a decision that applies unless one of `granted` does.
	[[nodiscard]] std::uint32_t add_decision(nw_decision head, const std::vector<nw_decision> &granted,
						 bool has_empty_tls);

	// Why the diagram cannot be used, if so. References made after that mean nothing.
	[[nodiscard]] const std::optional<Error> &problem() const
	{
		return problem_;
	}
	[[nodiscard]] std::vector<nw_policy_node> take_nodes()
	{
		return std::move(nodes_);
	}
	[[nodiscard]] std::vector<nw_decision> take_decisions()
	{
		return std::move(decisions_);
	}

private:
	[[nodiscard]] std::uint32_t add_node(nw_field field, const Slice *slices, std::size_t count);
	[[nodiscard]] std::uint32_t store_node(nw_field field, const nw_policy_node &node);
	[[nodiscard]] std::uint32_t add_run(std::span<const nw_decision> run);

	Budget budget_;
	std::optional<Error> problem_;
	std::vector<nw_policy_node> nodes_;
	std::vector<std::uint8_t> depths_; // of each node: nodes of its kind on the longest path from it
	std::vector<nw_decision> decisions_;
	// By hash of the bytes, to the index of the element. After a collision, the next free hash is the
	// key.
	boost::unordered_flat_map<std::size_t, std::uint32_t> node_index_;
	boost::unordered_flat_map<std::size_t, std::uint32_t> decision_index_;
	// By their bytes: runs of decisions that need grants, and heads with their links.
	std::unordered_map<std::string, std::uint32_t> run_index_;
};

} // namespace neuwerk::policy
