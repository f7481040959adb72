// Doubles the flow table while it carries traffic.
//
//  1. The poller sets flow_bits_wanted when the table begins to fill.
//  2. neuwerkd adds the segments and sets flow_bits_made.
//  3. The poller sets flows_move and then doubles the mask. Searches read the old and the new slot, and new
//     entries go to the new one.
//  4. Half of the entries move, some in each round. Each is published in its new slot and then deleted.
//  5. The poller clears flows_move.
//
// A restarted poller resumes at step 3 or 4, and keeps the new copy of a duplicated entry. If XDP updates an
// entry between the copy and the deletion, the count and the flags of that packet are lost.
#include "dataplane/flows/tracker.h"

#include "path/flow.h"

#include <bit>

namespace neuwerk::dataplane {

namespace {

constexpr std::uint32_t entries_per_round = 2048, entries_per_burst = 64;
// Lets running searches finish, before the first entry moves and after the last.
constexpr std::uint64_t pause_ns = 20'000'000;
constexpr std::uint64_t retry_ns = 10'000'000'000;

// Returns the number of used entries at which a table asks to double. A large table takes flows up to 75 %
// while it waits. The headroom below that is for the flows that begin until it has grown.
std::uint64_t growth_threshold(std::uint64_t size)
{
	constexpr std::uint64_t headroom_entries = 1 << 19;
	return size < NW_LARGE_TABLE_ENTRIES ? size / 2
					     : std::min(size * 67 / 100, size * 75 / 100 - headroom_entries);
}

} // namespace

void Tracker::grow(std::uint64_t now_ns)
{
	nw_config *config = memory_.growing;
	if (!config || now_ns < growth_.due_ns)
		return;
	if (config->flows_move)
		return move_lines(now_ns);
	const std::uint32_t size = table_.size();
	if (size == table_.most_size() ||
	    2 * active_flows_.load(std::memory_order_relaxed) < growth_threshold(size))
		return;
	const auto bits = static_cast<__u8>(std::bit_width(size));
	if (nw_load(&config->flow_bits_made) >= bits)
		double_table(now_ns);
	else if (config->flow_bits_wanted != bits) // XDP reads this cache line for each packet
		nw_store(&config->flow_bits_wanted, bits);
}

void Tracker::double_table(std::uint64_t now_ns)
{
	const std::uint32_t size = 2 * table_.size();
	if (!memory_.map_lines(size) || !notes_.grow(size) || !wheel_.grow(size)) {
		growth_.due_ns = now_ns + retry_ns;
		return;
	}
	sweep_.grow(size);
	growth_ = {.due_ns = now_ns + pause_ns};
	nw_publish(&memory_.growing->flows_move, __u8{1});
	nw_publish(&memory_.growing->flow_line_mask, size - 1);
}

void Tracker::move_lines(std::uint64_t now_ns)
{
	const std::uint32_t end = table_.size() / 2;
	if (growth_.next == end) {
		if (!growth_.is_one_left)
			nw_publish(&memory_.growing->flows_move, __u8{0});
		growth_ = {};
		return;
	}
	for (const std::uint32_t stop = std::min(end, growth_.next + entries_per_round);
	     growth_.next < stop;) {
		std::array<std::uint32_t, entries_per_burst> moving;
		std::size_t count = 0;
		for (; growth_.next < stop && count < moving.size(); growth_.next++) {
			const auto line = table_.read(growth_.next);
			if (!line)
				continue;
			const nw_tuple tuple = table_.tuple_of(*line);
			const std::uint32_t home = table_.home_of(tuple);
			if (table_.is_in_place(growth_.next, tuple, home))
				continue;
			prefetch(home);
			notes_.prefetch(notes_.partner(growth_.next));
			moving[count++] = growth_.next;
		}
		for (const std::uint32_t index : std::span(moving).first(count))
			growth_.is_one_left |= !move(index, now_ns);
	}
	if (growth_.next == end)
		growth_.due_ns = now_ns + pause_ns;
}

// After a change of the SNAT address, lookups may no longer find an entry. It stays in its slot until its
// flow ends.
bool Tracker::move(std::uint32_t index, std::uint64_t now_ns)
{
	auto line = table_.read(index);
	const auto found = line ? table_.find(table_.tuple_of(*line)) : std::nullopt;
	if (!found || found->index != index)
		return true;
	line = table_.read(index); // as late as possible
	const auto place = line ? table_.publish(*line, now_ns) : std::nullopt;
	if (!place)
		return false;
	notes_.move(index, *place);
	wheel_.move(index, *place);
	if (FlowObserver *observer = observer_; observer && !nw_is_inbound(&*line))
		observer->on_move(index, *place);
	bury(index, now_ns);
	table_.mark_moved(index);
	if (line->kind & NW_LINE_BY_NAME) {
		greetings_.move(index, *place);
		names_.move(index, *place);
		tls_rules_.move(index, *place);
	}
	return true;
}

} // namespace neuwerk::dataplane
