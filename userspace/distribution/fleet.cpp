// Who was heard when; whether a node is stale is computed when somebody asks.
#include "distribution/fleet.h"

#include <tuple>

namespace neuwerk::distribution {

namespace {

bool is_stale_after(const v1::FleetNode &node, std::uint64_t silent_ms)
{
	return node.has_left() || silent_ms > stale_heartbeat_count * node.node().heartbeat_ms();
}

} // namespace

bool is_stale(const v1::FleetNode &node)
{
	return is_stale_after(node, node.silent_ms());
}

const std::string &root_of(const v1::FleetNode &node)
{
	return node.via().empty() ? node.node().node_id() : node.via();
}

void keep_latest(v1::Fleet &fleet)
{
	auto &nodes = *fleet.mutable_nodes();
	const auto id_of = [](const v1::FleetNode &node) { return std::string_view(node.node().node_id()); };
	const auto rank = [&](const v1::FleetNode *node) {
		return std::tuple(id_of(*node), is_stale(*node), node->silent_ms());
	};
	std::sort(nodes.pointer_begin(), nodes.pointer_end(),
		  [&](const v1::FleetNode *a, const v1::FleetNode *b) { return rank(a) < rank(b); });
	const auto is_same = [&](const v1::FleetNode &a, const v1::FleetNode &b) {
		return id_of(a) == id_of(b);
	};
	nodes.erase(std::unique(nodes.begin(), nodes.end(), is_same), nodes.end());
}

v1::FleetNode FleetTable::Row::at(Instant now) const
{
	v1::FleetNode seen = node;
	seen.set_silent_ms(in_ms(now - heard));
	return seen;
}

v1::FleetNode *FleetTable::heard(const std::string &node_id, Instant now)
{
	const auto is_full = [&] { return rows_.size() >= node_limit_count && !rows_.contains(node_id); };
	if (is_full())
		forget_heard_before(Instant::max()); // memories keep nobody out
	if (is_full())
		return nullptr;
	rows_[node_id].heard = now;
	return &edit(node_id);
}

v1::FleetNode &FleetTable::edit(const std::string &node_id)
{
	news_.insert(node_id);
	return rows_.at(node_id).node;
}

const v1::FleetNode &FleetTable::at(const std::string &node_id) const
{
	return rows_.at(node_id).node;
}

// A stream that the keepalive ends says nothing that the silence before it has not said.
void FleetTable::closed(const std::string &node_id, Instant now)
{
	v1::FleetNode &node = edit(node_id);
	node.set_is_open(false);
	node.set_has_left(now - rows_.at(node_id).heard < server_keepalive);
}

void FleetTable::relayed(v1::FleetNode node, const std::string &relay, Instant now)
{
	const std::string id = node.node().node_id();
	if (!is_node_id(id) || node.ByteSizeLong() > fleet_node_limit_bytes ||
	    std::cmp_greater(node.silent_ms(), in_ms(memory)))
		return;
	const Instant heard = now - std::chrono::milliseconds(node.silent_ms());
	if (const auto known = rows_.find(id); known != rows_.end()) {
		const Row &row = known->second;
		const bool is_its_goodbye = row.node.via() == relay && row.node.is_open() &&
					    !node.is_open() &&
					    row.heard - heard < std::chrono::seconds(1); // delays differ
		if (row.has_stream() || (heard < row.heard && !is_its_goodbye))
			return;
	} else if (rows_.size() >= node_limit_count) {
		return;
	}
	node.set_via(relay);
	node.set_is_bound(false); // hearsay locks nobody out
	rows_[id] = {std::move(node), heard};
	news_.insert(id);
}

void FleetTable::forget_heard_before(Instant time)
{
	std::erase_if(rows_, [&](const auto &entry) {
		const bool goes = !entry.second.has_stream() && entry.second.heard < time;
		if (goes)
			news_.erase(entry.first);
		return goes;
	});
}

void FleetTable::forget_old(Instant now)
{
	forget_heard_before(now - memory);
}

std::optional<v1::FleetNode> FleetTable::find(const std::string &node_id, Instant now) const
{
	const auto found = rows_.find(node_id);
	return found == rows_.end() ? std::nullopt : std::optional(found->second.at(now));
}

v1::Fleet FleetTable::all(Instant now) const
{
	v1::Fleet fleet;
	for (const auto &[id, row] : rows_)
		*fleet.add_nodes() = row.at(now);
	return fleet;
}

std::size_t FleetTable::stale_count(Instant now) const
{
	return std::ranges::count_if(rows_, [&](const auto &entry) {
		return is_stale_after(entry.second.node, in_ms(now - entry.second.heard));
	});
}

v1::Fleet FleetTable::take_news(Instant now)
{
	v1::Fleet fleet;
	for (std::size_t count = 0; count < behind_batch_count && !news_.empty(); count++) {
		const auto next = news_.upper_bound(told_last_);
		told_last_ = std::move(news_.extract(next == news_.end() ? news_.begin() : next).value());
		*fleet.add_nodes() = rows_.at(told_last_).at(now);
	}
	return fleet;
}

void FleetTable::make_all_news()
{
	for (const auto &[id, row] : rows_)
		news_.insert(id);
}

} // namespace neuwerk::distribution
