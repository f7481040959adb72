// Applies a sorted batch of edits to a tree in one pass, and keeps every branch but the root half full.
#include "controller/sets/addresses/range_tree.h"

#include "policy/model/abi_address.h"
#include "path/address_set.h"

#include <algorithm>

namespace neuwerk::address_sets {

namespace {

struct Slot {
	Key first;
	Ref ref;

	bool operator==(const Slot &) const = default;
};
using Slots = std::vector<Slot>;
using Edits = std::span<const RangeEdit>; // The first one covers the first address of the subtree.

class TreeEditor {
public:
	TreeEditor(NodePool &pool, std::uint32_t set, bool is_ipv6)
	    : pool_(pool), set_(set), is_ipv6_(is_ipv6),
	      capacity_(is_ipv6 ? NW_SET_IPV6_SLOTS : NW_SET_IPV4_SLOTS)
	{
	}

	// Returns the new root.
	Ref edit(Ref root, Edits edits)
	{
		Slots level;
		if (!(root & NW_SET_BRANCH))
			level.reserve(edits.size());
		rewrite({{}, root}, edits, level);
		while (level.size() > 1)
			pack(std::exchange(level, {}), level);
		for (root = level[0].ref; has_fewer_slots(root, 2);)
			root = slot(root, 0).ref;
		return root;
	}

private:
	[[nodiscard]] Slot slot(Ref branch, std::size_t i) const
	{
		const nw_set_node &node = pool_.node(branch);
		return is_ipv6_ ? Slot{{node.ipv6.first_high[i], node.ipv6.first_low[i]}, node.ipv6.ref[i]}
				: Slot{{std::uint64_t{node.ipv4.first[i]} << 32}, node.ipv4.ref[i]};
	}

	[[nodiscard]] bool has_fewer_slots(Ref ref, std::size_t count) const
	{
		return ref & NW_SET_BRANCH && slot(ref, count - 1).first == slot(ref, count - 2).first;
	}

	void read(Ref branch, Slots &to) const
	{
		to.reserve(to.size() + capacity_);
		for (std::size_t i = 0; i < capacity_; i++)
			if (const Slot next = slot(branch, i); i == 0 || next != to.back())
				to.push_back(next);
	}

	Slot write(std::span<const Slot> slots)
	{
		nw_set_node node{};
		for (std::size_t i = 0; i < capacity_; i++) {
			const auto &[first, ref] = slots[std::min(i, slots.size() - 1)];
			if (is_ipv6_) {
				node.ipv6.first_high[i] = first.high;
				node.ipv6.first_low[i] = first.low;
				node.ipv6.ref[i] = ref;
			} else {
				node.ipv4.first[i] = static_cast<__u32>(first.high >> 32);
				node.ipv4.ref[i] = ref;
			}
		}
		return {slots[0].first, pool_.add_branch(node)};
	}

	// Returns the membership record that results from an edit of the record `old`.
	Ref edited(Ref old, std::int64_t until_ns)
	{
		if (until_ns == RangeEdit::keep)
			return old;
		const bool is_member = until_ns != RangeEdit::absent;
		const auto [cached, is_new] =
			edited_.try_emplace({old, set_ == NW_SET_BLOCKS ? until_ns : is_member});
		if (!is_new)
			return cached->second;
		nw_set_membership membership =
			old == NW_SET_NONE ? nw_set_membership{} : pool_.node(old).membership;
		if (nw_is_member(&membership, set_) != is_member)
			membership.sets[set_ / 64] ^= __u64{1} << set_ % 64;
		if (set_ == NW_SET_BLOCKS)
			membership.blocked_until_ns = until_ns;
		return cached->second = pool_.add_membership(membership);
	}

	// Appends the slots that replace `old`. They have the same height, but may be less than half full.
	void rewrite(const Slot &old, Edits edits, Slots &to)
	{
		if (!(old.ref & NW_SET_BRANCH)) {
			for (const RangeEdit &edit : edits)
				if (const Ref ref = edited(old.ref, edit.until_ns);
				    to.empty() || to.back().ref != ref)
					to.push_back({std::max(old.first, edit.first), ref});
			return;
		}
		if (edits.size() == 1 && edits[0].until_ns == RangeEdit::keep)
			return to.push_back(old);
		Slots before, after;
		read(old.ref, before);
		for (auto child = before.begin(); child != before.end(); ++child) {
			const auto first =
				std::ranges::upper_bound(edits, child->first, {}, &RangeEdit::first) - 1;
			const auto end = child + 1 == before.end()
						 ? edits.end()
						 : std::ranges::lower_bound(edits, child[1].first, {},
									    &RangeEdit::first);
			rewrite(*child, {first, end}, after);
		}
		if (after == before)
			return to.push_back(old);
		pack(std::move(after), to);
	}

	// Merges each branch that is less than half full with its neighbour.
	Slots merge_small(const Slots &branches)
	{
		Slots merged;
		for (const Slot &next : branches) {
			const Ref previous = merged.empty() ? Ref{NW_SET_NONE} : merged.back().ref;
			if (!(previous & next.ref & NW_SET_BRANCH) ||
			    !(has_fewer_slots(previous, capacity_ / 2) ||
			      has_fewer_slots(next.ref, capacity_ / 2))) {
				merged.push_back(next);
				continue;
			}
			Slots both;
			read(previous, both);
			read(next.ref, both);
			merged.pop_back();
			pack(std::move(both), merged);
		}
		return merged;
	}

	// Distributes slots evenly over as few new branches as possible, and appends those.
	void pack(Slots slots, Slots &to)
	{
		if (slots[0].ref & NW_SET_BRANCH)
			slots = merge_small(slots);
		else
			slots.erase(std::ranges::unique(slots, {}, &Slot::ref).begin(), slots.end());
		std::span<const Slot> rest = slots;
		for (std::size_t count = (rest.size() + capacity_ - 1) / capacity_; count > 0; count--) {
			to.push_back(write(rest.first(rest.size() / count)));
			rest = rest.subspan(rest.size() / count);
		}
	}

	NodePool &pool_;
	const std::uint32_t set_;
	const bool is_ipv6_;
	const std::size_t capacity_;
	std::map<std::pair<Ref, std::int64_t>, Ref> edited_;
};

} // namespace

Result<> edit_ranges(NodePool &pool, std::uint32_t set, const RangeEdits &edits)
{
	Roots roots = pool.roots();
	for (const bool is_ipv6 : {false, true})
		roots[is_ipv6] = TreeEditor(pool, set, is_ipv6).edit(roots[is_ipv6], edits[is_ipv6]);
	return pool.commit(roots);
}

nw_set_membership find_membership(const NodePool &pool, const Address &address)
{
	const nw_address key = model::to_abi(address);
	const bool is_ipv6 = !address.is_ipv4();
	Ref ref = pool.roots()[is_ipv6];
	for (int i = 0; i < NW_SET_LEVEL_LIMIT && ref & NW_SET_BRANCH; i++)
		ref = nw_set_child(&pool.node(ref), &key, is_ipv6);
	return ref == NW_SET_NONE || ref & NW_SET_BRANCH ? nw_set_membership{} : pool.node(ref).membership;
}

} // namespace neuwerk::address_sets
