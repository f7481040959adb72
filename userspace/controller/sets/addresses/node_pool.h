// Allocates the nodes of abi/address_set.h, and reclaims those that no published tree uses.
//
// A change writes only free nodes and ends with commit(). Mark and sweep finds the free nodes, so a failed
// change needs no rollback, and a new process can continue with the table of a crashed one.
#pragma once

#include "dataplane/shared_memory.h"

#include <array>
#include <map>
#include <vector>

namespace neuwerk::address_sets {

using Ref = std::uint32_t;
using Roots = std::array<Ref, 2>; // IPv4, IPv6

// Holds the table of a node without data ports.
class HeapMemory : public dataplane::SetMemory {
public:
	std::span<nw_set_node> nodes() override
	{
		return nodes_;
	}
	Result<> grow(std::uint32_t node_count) override
	{
		nodes_.resize(node_count);
		return {};
	}
	Result<> wait_for_readers() override
	{
		return {};
	}
	void reevaluate_flows() override {}

private:
	std::vector<nw_set_node> nodes_;
};

class NodePool {
public:
	static constexpr std::uint32_t first_node_count = 1024;

	explicit NodePool(dataplane::SetMemory &memory) : memory_(memory), nodes_(memory.nodes()) {}

	[[nodiscard]] Roots roots() const;
	// The reference is valid until the next node is added.
	[[nodiscard]] const nw_set_node &node(Ref ref) const
	{
		return nodes_[ref & ~Ref{NW_SET_BRANCH}];
	}

	// Starts a change, and creates the table if there is none.
	[[nodiscard]] Result<> begin();
	// Both return NW_SET_NONE if no node is available. commit() then returns the error.
	[[nodiscard]] Ref add_branch(const nw_set_node &branch);
	[[nodiscard]] Ref add_membership(const nw_set_membership &membership); // Equal records share a node.
	[[nodiscard]] Result<> commit(const Roots &roots);

private:
	using MembershipKey = std::array<std::uint64_t, sizeof(nw_set_membership) / sizeof(std::uint64_t)>;

	[[nodiscard]] Ref add(const nw_set_node &node, Ref kind);
	[[nodiscard]] Result<> collect();
	void mark(Ref ref);
	void mark_tree(Ref ref, bool is_ipv6);

	dataplane::SetMemory &memory_;
	std::span<nw_set_node> nodes_;
	std::vector<bool> is_marked_;
	std::vector<Ref> free_;
	std::vector<Ref> uncommitted_; // nodes that the current change uses
	std::map<MembershipKey, Ref> memberships_;
	Result<> status_; // of the current change
};

} // namespace neuwerk::address_sets
