// Reduces a large policy to its group and rule names before it is kept.
#include "controller/policy/generations.h"

#include "base/heap.h"

namespace neuwerk::daemon {

namespace {

constexpr std::size_t small_table_bytes = 256 << 10;

// Entries count, too: a policy whose first rule hides all others has small tables.
// node_count() includes the index of hosts.
std::size_t bytes_of(const policy::CompiledPolicy &policy)
{
	const policy::Entries &all = policy.classifier().entries;
	std::size_t bytes = policy.node_count() * sizeof(nw_policy_node) + policy.decisions().size_bytes() +
			    std::span(all.entries).size_bytes();
	for (const auto &sets : all.sets)
		for (const policy::Intervals &set : sets)
			bytes += sizeof(policy::Intervals) + std::span(set).size_bytes();
	return bytes;
}

} // namespace

void Generations::note_size(policy::CompiledPolicy &policy)
{
	const bool is_large = bytes_of(policy) > small_table_bytes;
	if (is_large)
		policy = policy.names_alone();
	if (is_large_.exchange(is_large) || is_large)
		expect_free_memory();
}

} // namespace neuwerk::daemon
