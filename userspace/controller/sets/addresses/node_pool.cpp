// Collects unused nodes when none is free, and doubles the table if that frees less than a quarter.
#include "controller/sets/addresses/node_pool.h"

#include "base/text.h"
#include "path/address_set.h"

#include <algorithm>
#include <bit>

namespace neuwerk::address_sets {

Roots NodePool::roots() const
{
	return nodes_.empty() ? Roots{}
			      : Roots{nw_set_root(nodes_.data(), false), nw_set_root(nodes_.data(), true)};
}

Result<> NodePool::begin()
{
	uncommitted_.clear();
	return status_ = is_marked_.empty() ? collect() : Result<>();
}

Ref NodePool::add_branch(const nw_set_node &branch)
{
	return add(branch, NW_SET_BRANCH);
}

Ref NodePool::add_membership(const nw_set_membership &membership)
{
	const auto key = std::bit_cast<MembershipKey>(membership);
	if (key == MembershipKey{})
		return NW_SET_NONE;
	if (const auto found = memberships_.find(key); found != memberships_.end())
		return uncommitted_.emplace_back(found->second);
	nw_set_node node{}; // A designated initializer would leave the rest of the union uninitialised.
	node.membership = membership;
	const Ref ref = add(node, 0);
	if (ref != NW_SET_NONE)
		memberships_.emplace(key, ref);
	return ref;
}

Result<> NodePool::commit(const Roots &roots)
{
	return status_.transform([&] {
		nw_publish(&nodes_[0].roots, __u64{roots[1]} << 32 | roots[0]);
		memory_.on_commit(uncommitted_);
	});
}

Ref NodePool::add(const nw_set_node &node, Ref kind)
{
	if (status_ && free_.empty())
		status_ = collect();
	if (!status_)
		return NW_SET_NONE;
	const Ref index = free_.back();
	free_.pop_back();
	nodes_[index] = node;
	return uncommitted_.emplace_back(index | kind);
}

void NodePool::mark(Ref ref)
{
	auto is_marked = is_marked_[ref & ~Ref{NW_SET_BRANCH}];
	if (is_marked)
		return;
	is_marked = true;
	if (!(ref & NW_SET_BRANCH))
		memberships_.emplace(std::bit_cast<MembershipKey>(node(ref).membership), ref);
}

void NodePool::mark_tree(Ref ref, bool is_ipv6)
{
	mark(ref);
	if (!(ref & NW_SET_BRANCH))
		return;
	using Children = std::span<const Ref>;
	for (const Ref child : is_ipv6 ? Children(node(ref).ipv6.ref) : Children(node(ref).ipv4.ref))
		if (child & NW_SET_BRANCH || !is_marked_[child])
			mark_tree(child, is_ipv6);
}

Result<> NodePool::collect()
{
	NW_TRY(memory_.wait_for_readers());
	memberships_.clear();
	is_marked_.assign(NW_SET_FIRST_TREE_NODE, true);
	is_marked_.resize(std::max(nodes_.size(), is_marked_.size()));
	for (const bool is_ipv6 : {false, true})
		mark_tree(roots()[is_ipv6], is_ipv6);
	for (const Ref ref : uncommitted_)
		mark(ref);
	// If the table cannot grow, the remaining nodes still allow small changes such as a removal.
	Result<> grown = fail(ErrorKind::resource_exhausted,
			      text("the table has reached its limit of ",
				   NW_SET_NODE_LIMIT * sizeof(nw_set_node) >> 20, " MiB"));
	const auto count = static_cast<std::uint32_t>(nodes_.size());
	if (std::ranges::count(is_marked_, false) <= count / 4 && count < NW_SET_NODE_LIMIT)
		grown = memory_.grow(std::max(first_node_count, 2 * count));
	nodes_ = memory_.nodes();
	is_marked_.resize(nodes_.size());
	for (auto index = static_cast<Ref>(nodes_.size()); index-- > 0;)
		if (!is_marked_[index])
			free_.push_back(index);
	return free_.empty() ? grown : Result<>();
}

} // namespace neuwerk::address_sets
