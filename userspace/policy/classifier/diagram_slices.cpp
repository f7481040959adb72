// Compiles a first-match list into a decision diagram (abi/policy.h).
//
// For each field, the builder sweeps over the set boundaries of the entries that can still match. In each
// slice, the list shrinks to the entries that contain the slice, and ends at the first one that is certain to
// match. Equal lists are compiled once per field. The diagram decides exactly as evaluation in order would.
#include "policy/classifier/compile.h"

#include "policy/classifier/bitmap.h"
#include "policy/classifier/diagram.h"
#include "policy/classifier/entries.h"
#include "policy/classifier/work_bound.h"

#include <boost/sort/pdqsort/pdqsort.hpp>

#include <algorithm>
#include <numeric>
#include <utility>

namespace neuwerk::policy {

namespace {

using List = std::vector<std::uint32_t>; // indices of entries, ascending

// In a list, this bit of an index says that the address is known to be in the entry's set.
constexpr std::uint32_t is_member = 1u << 31;

struct ListHash {
	std::size_t operator()(const List &list) const
	{
		return std::hash<std::string_view>{}(
			{reinterpret_cast<const char *>(list.data()), list.size() * sizeof list[0]});
	}
};

constexpr std::uint64_t units_per_node = 64;

// At `key`, `count` entries from `position` of the list on begin or cease to hold the value.
struct Event {
	std::uint32_t key;
	std::uint32_t position;
	std::uint32_t count;
	bool begins;
};

class Builder {
public:
	Builder(const Entries &entries, Diagram &diagram, Work &work)
	    : all_(entries), diagram_(diagram), work_(work)
	{
	}

	std::uint32_t run()
	{
		List everything(all_.entries.size());
		std::iota(everything.begin(), everything.end(), 0u);
		Bitmap held(everything.size());
		held.assign(0, everything.size(), true);
		List narrowed;
		narrow(0, everything, held, narrowed);
		return build(0, narrowed);
	}

private:
	[[nodiscard]] bool is_stopped() const
	{
		return work_.is_spent() || diagram_.problem();
	}

	[[nodiscard]] const Entry &entry_of(std::uint32_t index) const
	{
		return all_.entries[index & ~is_member];
	}
	// The set that has yet to be tested for this item of a list, or 0.
	[[nodiscard]] std::uint16_t untested_set(std::uint32_t index) const
	{
		return index & is_member ? 0 : all_.entries[index].address_set;
	}

	std::uint32_t build(std::size_t field, const List &list);
	std::uint32_t build_set_tests(List list);
	[[nodiscard]] List assuming(const List &list, std::uint16_t set, bool contains) const;
	std::uint32_t build_slices(std::size_t field, const List &list, model::GroupNumber group);
	[[nodiscard]] std::vector<Event> events_of(std::size_t field, const List &list, Bitmap &held) const;
	void narrow(std::size_t next_field, const List &list, const Bitmap &held, List &out) const;
	[[nodiscard]] nw_decision decide(const List &list) const;
	[[nodiscard]] std::uint32_t conclude(List list);
	[[nodiscard]] std::uint32_t outcome_of(std::uint32_t index);
	[[nodiscard]] model::GroupNumber main_group(const List &list) const;

	const Entries &all_;
	Diagram &diagram_;
	Work &work_;
	// Caches the compiled reference of each list, by field.
	std::array<boost::unordered_flat_map<List, std::uint32_t, ListHash>, NW_FIELD_COUNT + 1> done_;
	// The same for the list of one entry, which is by far the most frequent; 0: not yet (a decision is
	// never 0).
	std::vector<std::uint32_t> alone_ = std::vector<std::uint32_t>(all_.entries.size());
};

std::uint32_t Builder::build(std::size_t field, const List &list)
{
	if (is_stopped())
		return 0;
	if (list.size() == 1) // it matches regardless of the remaining fields
		return outcome_of(list.front() & ~is_member);
	if (field == NW_FIELD_COUNT &&
	    std::ranges::none_of(list, [&](std::uint32_t index) { return untested_set(index); }))
		return conclude(list);
	const auto known = done_[field].find(list);
	if (known != done_[field].end())
		return known->second;
	const model::GroupNumber group = main_group(list);
	work_.charge(group, list.size() * units_per_stored_index);
	if (work_.is_spent())
		return 0;
	if (field == NW_FIELD_COUNT) {
		const std::uint32_t ref = build_set_tests(list);
		return done_[field].emplace(list, ref).first->second;
	}
	const bool asks = std::any_of(list.begin(), list.end(), [&](std::uint32_t index) {
		return entry_of(index).set[field] != full_set;
	});
	const std::uint32_t ref = asks ? build_slices(field, list, group) : build(field + 1, list);
	done_[field].emplace(list, ref);
	return ref;
}

// Each test settles all entries with its set, so the list behind the last test has none.
std::uint32_t Builder::build_set_tests(List list)
{
	std::vector<Slice> tests;
	while (!is_stopped()) {
		const auto first =
			std::ranges::find_if(list, [&](std::uint32_t index) { return untested_set(index); });
		if (first == list.end())
			break;
		const std::uint16_t set = untested_set(*first);
		work_.charge(entry_of(*first).group, 2 * list.size());
		tests.push_back({set, build(NW_FIELD_COUNT, assuming(list, set, true))});
		list = assuming(list, set, false);
	}
	const std::uint32_t otherwise = build(NW_FIELD_COUNT, list);
	return is_stopped() ? 0 : diagram_.add_set_tests(tests, otherwise);
}

// Returns the entries that still count once it is known whether a set contains the address.
List Builder::assuming(const List &list, std::uint16_t set, bool contains) const
{
	List remaining, narrowed;
	for (const std::uint32_t index : list)
		if (untested_set(index) != set || contains)
			remaining.push_back(untested_set(index) == set ? index | is_member : index);
	Bitmap all(remaining.size());
	all.assign(0, remaining.size(), true);
	narrow(NW_FIELD_COUNT, remaining, all, narrowed);
	return narrowed;
}

std::uint32_t Builder::build_slices(std::size_t field, const List &list, model::GroupNumber group)
{
	Bitmap held(list.size());
	const std::vector<Event> events = events_of(field, list, held);
	work_.charge(group, events.size() * units_per_event);
	std::vector<Slice> slices;
	slices.reserve(events.size() + 1);
	List narrowed;
	std::uint32_t key = 0;
	for (auto event = events.begin();;) {
		for (; event != events.end() && event->key == key; ++event)
			held.assign(event->position, event->count, event->begins);
		narrow(field + 1, list, held, narrowed);
		work_.charge(group, narrowed.size() + 1);
		slices.push_back({key, build(field + 1, narrowed)});
		if (event == events.end() || is_stopped())
			break;
		key = event->key;
	}
	work_.charge(group, slices.size() / NW_NODE_SLICES * units_per_node);
	return is_stopped() ? 0 : diagram_.add_field(static_cast<nw_field>(field), std::move(slices));
}

// Neighbours in the list with the same set (the rules of one group have one source) share their events.
std::vector<Event> Builder::events_of(std::size_t field, const List &list, Bitmap &held) const
{
	std::vector<Event> events;
	for (std::uint32_t start = 0, end; start < list.size(); start = end) {
		const std::uint32_t set = entry_of(list[start]).set[field];
		end = start + 1;
		while (end < list.size() && entry_of(list[end]).set[field] == set)
			end++;
		if (set == full_set) {
			held.assign(start, end - start, true);
			continue;
		}
		for (const Interval &interval : all_.sets[field][set]) {
			events.push_back({interval.first, start, end - start, true});
			if (interval.last < field_max[field])
				events.push_back({interval.last + 1, start, end - start, false});
		}
	}
	boost::sort::pdqsort_branchless(events.begin(), events.end(),
					[](const Event &a, const Event &b) { return a.key < b.key; });
	return events;
}

// Keeps the entries up to the first certain match. After it, keeps only the audit rules for the second pass,
// up to their first certain match.
void Builder::narrow(std::size_t next_field, const List &list, const Bitmap &held, List &out) const
{
	out.clear();
	bool decided = false;
	bool audited = !all_.has_audit_rules;
	std::size_t first_pass_size = 0;
	for (std::size_t at = held.next(0); at != Bitmap::none && !(decided && audited);
	     at = held.next(at + 1)) {
		const Entry &entry = entry_of(list[at]);
		const bool is_certain = entry.is_free_from(next_field) && untested_set(list[at]) == 0;
		const bool may_decide = !decided && !entry.is_only_in_audit_pass();
		if (may_decide || (entry.in_audit_pass && !audited))
			out.push_back(list[at]);
		if (may_decide) {
			decided = is_certain;
			first_pass_size = out.size();
		}
		if (entry.in_audit_pass)
			audited |= is_certain;
	}
	// An audit rule that allows, with nothing behind it, changes nothing.
	while (out.size() > first_pass_size && !entry_of(out.back()).audit_denies)
		out.pop_back();
}

// At the end each entry of the list matches for certain: the one that decides, and perhaps one for the second
// pass.
nw_decision Builder::decide(const List &list) const
{
	const nw_decision &decision = entry_of(list.front()).decision;
	const Entry &last = entry_of(list.back());
	return last.audit_denies ? with_audit_deny(decision, last.decision) : decision;
}

// Entries that need a grant come first. Where one in audit mode decides, the second pass would stop at it.
std::uint32_t Builder::conclude(List list)
{
	// The second pass ends at an entry that only reports, so the list has at most one.
	if (const auto reporting = std::ranges::find_if(
		    list, [&](std::uint32_t index) { return entry_of(index).is_only_in_audit_pass(); });
	    reporting != list.end())
		std::rotate(reporting, reporting + 1, list.end());
	const auto certain = std::ranges::find_if(
		list, [&](std::uint32_t index) { return entry_of(index).decision.grant_set == 0; });
	if (certain == list.begin())
		return diagram_.add_decision(decide(list));
	work_.charge(main_group(list), list.size() * units_per_stored_index);
	std::vector<nw_decision> granted;
	for (const std::uint32_t index : std::span(list.begin(), certain))
		granted.push_back(decide({index, entry_of(index).is_audited ? index : list.back()}));
	const bool has_empty_tls = std::any_of(
		list.begin(), certain, [&](std::uint32_t index) { return entry_of(index).has_empty_tls; });
	return diagram_.add_decision(decide(List(certain, list.end())), granted, has_empty_tls);
}

std::uint32_t Builder::outcome_of(std::uint32_t index)
{
	if (alone_[index] == 0)
		alone_[index] = diagram_.add_decision(decide({index}));
	return alone_[index];
}

// Returns the group with the longest run of entries, which the error names if this list is too complex.
model::GroupNumber Builder::main_group(const List &list) const
{
	model::GroupNumber longest = NW_NO_GROUP;
	std::size_t longest_run = 0;
	for (std::size_t start = 0, end; start < list.size(); start = end) {
		const model::GroupNumber group = entry_of(list[start]).group;
		end = start + 1;
		while (end < list.size() && entry_of(list[end]).group == group)
			end++;
		if (end - start > longest_run && group != NW_NO_GROUP) {
			longest = group;
			longest_run = end - start;
		}
	}
	return longest;
}

} // namespace

nw_decision with_audit_deny(nw_decision decision, const nw_decision &denying)
{
	decision.flags |= NW_DECISION_AUDIT_DENY;
	decision.audit_group = denying.group;
	decision.audit_rule = denying.rule;
	return decision;
}

std::uint32_t add_entries(const Entries &entries, Diagram &diagram, Work &work)
{
	return work.is_spent() ? 0 : Builder(entries, diagram, work).run();
}

Result<Classifier> tables_of(Diagram &diagram, std::uint32_t root, const Work &work)
{
	if (diagram.problem())
		return std::unexpected(*diagram.problem());
	if (work.is_spent())
		return fail(ErrorKind::resource_exhausted, "more work than the compiler may do");
	Classifier tables;
	tables.nodes = diagram.take_nodes();
	tables.decisions = diagram.take_decisions();
	tables.nodes.shrink_to_fit();
	tables.decisions.shrink_to_fit();
	tables.root = root;
	return tables;
}

Result<Classifier> compile_diagram(const Entries &entries, Budget budget, Work &work)
{
	Diagram diagram(budget);
	const std::uint32_t root = add_entries(entries, diagram, work);
	return tables_of(diagram, root, work);
}

} // namespace neuwerk::policy
