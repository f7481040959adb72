// Stores nodes and decisions once each and cuts long searches into trees of nodes.
//
// Where a search is cut depends on the keys near the cut, not on how many slices precede it: two searches
// that differ in one slice then share all nodes but those around it. Rules without a destination among many
// rules with one would otherwise copy their whole search for each destination.
#include "policy/classifier/diagram.h"

#include "abi/grant.h"
#include "path/inspect.h"
#include "abi/verdict.h"
#include "base/error_cause.h"
#include "base/text.h"

#include <algorithm>
#include <array>
#include <cstring>

namespace neuwerk::policy {

namespace {

// A node takes at least this many slices, so that each level is at least this much shorter.
constexpr std::size_t slices_min = 6;
// After the minimum, one key in eight ends a node; at 16 it ends anyway. About 11 slices on average.
constexpr std::uint32_t cut_mask = 7;

bool ends_before(std::uint32_t key, unsigned level)
{
	const std::uint32_t hash = key * 0x9e3779b1u;            // 2^32 / golden ratio
	return (hash >> (28 - 3 * (level % 9)) & cut_mask) == 0; // other bits on each level
}

// The end of the node that starts at `start`.
std::size_t node_end(const std::vector<Slice> &slices, std::size_t start, unsigned level)
{
	const std::size_t most = std::min<std::size_t>(slices.size(), start + NW_NODE_SLICES);
	std::size_t end = std::min(slices.size(), start + slices_min);
	while (end < most && !ends_before(slices[end].key, level))
		end++;
	return end;
}

void merge_equal(std::vector<Slice> &slices)
{
	const auto same = [](const Slice &a, const Slice &b) { return a.ref == b.ref; };
	slices.erase(std::unique(slices.begin(), slices.end(), same), slices.end());
}

// The index of an equal element, or a new one at the end.
template <typename T>
std::pair<std::uint32_t, bool> store(const T &value, std::vector<T> &elements,
				     boost::unordered_flat_map<std::size_t, std::uint32_t> &index)
{
	const std::string_view bytes(reinterpret_cast<const char *>(&value), sizeof value);
	for (std::size_t hash = std::hash<std::string_view>{}(bytes);; hash++) {
		const auto [at, is_new] =
			index.try_emplace(hash, static_cast<std::uint32_t>(elements.size()));
		if (is_new)
			elements.push_back(value);
		if (is_new || std::memcmp(&elements[at->second], &value, sizeof value) == 0)
			return {at->second, is_new};
	}
}

// A position beyond 16 bits becomes an earlier one. Then more connections are inspected, never fewer.
std::uint16_t position_of(std::span<const nw_decision> run, const auto &is_wanted)
{
	const auto found =
		std::ranges::find_if(run, [&](const nw_decision &each) { return is_wanted(&each); });
	const std::ptrdiff_t position = found == run.end() ? 0 : found - run.begin() + 1;
	return static_cast<std::uint16_t>(std::min<std::ptrdiff_t>(position, UINT16_MAX));
}

std::uint16_t first_without_grant(std::span<const nw_decision> run, nw_inspection wanted)
{
	return position_of(run, [&](const nw_decision *each) {
		return (nw_needs_no_grant(each) || nw_takes_any_resolver(each)) &&
		       nw_tls_inspection(each) & wanted;
	});
}

void note_inspection(nw_decision &link, std::span<const nw_decision> run, bool has_empty_tls)
{
	for (const nw_decision &each : run)
		if (each.flags & NW_DECISION_HAS_TLS)
			link.flags |= NW_LINK_HAS_TLS;
		else if (each.flags & NW_DECISION_DENIES_NAME && each.flags & NW_DECISION_NEEDS_PROXY)
			link.flags |= NW_LINK_DENIES_HOST;
	if (const std::uint16_t position = position_of(run, nw_takes_any_resolver)) {
		link.flags |= NW_LINK_ANY_RESOLVER;
		link.group = position;
	}
	if (link.flags & NW_LINK_HAS_TLS) {
		link.flags |= has_empty_tls ? 0 : NW_LINK_ONLY_TLS;
		link.audit_group = first_without_grant(run, NW_INSPECT_TLS);
		link.grant_set = first_without_grant(run, NW_INSPECT_PROXY);
	}
}

} // namespace

std::uint32_t Diagram::add_field(nw_field field, std::vector<Slice> slices)
{
	merge_equal(slices);
	for (unsigned level = 0; slices.size() > NW_NODE_SLICES; level++) {
		std::vector<Slice> above;
		for (std::size_t start = 0; start < slices.size();) {
			const std::size_t end = node_end(slices, start, level);
			above.push_back({slices[start].key, add_node(field, &slices[start], end - start)});
			start = end;
		}
		slices = std::move(above);
	}
	return add_node(field, slices.data(), slices.size());
}

std::uint32_t Diagram::add_node(nw_field field, const Slice *slices, std::size_t count)
{
	if (count == 1)
		return slices[0].ref;
	nw_policy_node node;
	for (std::size_t i = 0; i < NW_NODE_SLICES; i++) {
		const Slice &slice = slices[std::min(i, count - 1)];
		node.key[i] = slice.key;
		node.ref[i] = slice.ref;
	}
	return store_node(field, node);
}

std::uint32_t Diagram::add_set_tests(std::span<const Slice> tests, std::uint32_t otherwise)
{
	while (!tests.empty() && tests.back().ref == otherwise)
		tests = tests.first(tests.size() - 1);
	while (!tests.empty()) {
		const auto last = tests.last((tests.size() - 1) % NW_NODE_SET_TESTS + 1);
		nw_policy_node node{};
		for (std::size_t i = 0; i < NW_NODE_SET_TESTS; i++) {
			node.key[i] = last[std::min(i, last.size() - 1)].key;
			node.ref[i] = last[std::min(i, last.size() - 1)].ref;
		}
		node.ref[NW_NODE_SET_TESTS] = otherwise;
		otherwise = store_node(NW_FIELD_SETS, node);
		tests = tests.first(tests.size() - last.size());
	}
	return otherwise;
}

std::uint32_t Diagram::store_node(nw_field field, const nw_policy_node &node)
{
	const bool tests_sets = field == NW_FIELD_SETS;
	const int step_limit = tests_sets ? NW_SET_STEPS_MAX : NW_DECIDE_STEPS_MAX;
	std::uint8_t depth = 0;
	for (const std::uint32_t ref : node.ref)
		if (tests_sets ? NW_REF_FIELD(ref) == NW_FIELD_SETS : NW_REF_FIELD(ref) < NW_FIELD_COUNT)
			depth = std::max(depth, depths_[NW_REF_INDEX(ref)]);
	const auto [index, is_new] = store(node, nodes_, node_index_);
	if (is_new)
		depths_.push_back(++depth);
	if (nodes_.size() > budget_.nodes)
		problem_ = {ErrorKind::resource_exhausted, text("more than ", budget_.nodes, " nodes"),
			    ErrorCause::too_many_nodes};
	if (depths_[index] > step_limit)
		problem_ = {ErrorKind::resource_exhausted,
			    text("a search of more than ", step_limit, " steps")};
	return NW_REF(field, index);
}

std::uint32_t Diagram::add_decision(const nw_decision &decision)
{
	const std::uint32_t index = store(decision, decisions_, decision_index_).first;
	if (decisions_.size() > budget_.decisions)
		problem_ = {ErrorKind::resource_exhausted,
			    text("more than ", budget_.decisions, " decisions"),
			    ErrorCause::too_many_decisions};
	return NW_REF(NW_FIELD_DECISION, index);
}

std::uint32_t Diagram::add_run(std::span<const nw_decision> run)
{
	const auto [at, is_new] = run_index_.try_emplace(
		std::string(reinterpret_cast<const char *>(run.data()), run.size_bytes()), decisions_.size());
	if (is_new)
		decisions_.insert(decisions_.end(), run.begin(), run.end());
	if (decisions_.size() > budget_.decisions)
		problem_ = {ErrorKind::resource_exhausted,
			    text("more than ", budget_.decisions, " decisions"),
			    ErrorCause::too_many_decisions};
	return at->second;
}

std::uint32_t Diagram::add_decision(nw_decision head, const std::vector<nw_decision> &granted,
				    bool has_empty_tls)
{
	std::size_t group_count = 1;
	for (std::size_t i = 1; i < granted.size(); i++)
		group_count += granted[i].group != granted[i - 1].group;
	if (group_count > NW_GRANT_GROUPS_MAX)
		problem_ = {ErrorKind::resource_exhausted,
			    text("the names of more than ", static_cast<int>(NW_GRANT_GROUPS_MAX),
				 " groups for one source")};
	head.flags |= NW_DECISION_HAS_GRANTS;
	const std::uint32_t first = add_run(granted);
	nw_decision link{.verdict = NW_VERDICT_dropped_no_policy,
			 .group = NW_NO_GROUP,
			 .rule = first,
			 .audit_group = NW_NO_GROUP,
			 .audit_rule = static_cast<std::uint32_t>(first + granted.size())};
	note_inspection(link, granted, has_empty_tls);
	return NW_REF(NW_FIELD_DECISION, add_run(std::array{head, link}));
}

} // namespace neuwerk::policy
