// Records when each node last reported. Staleness is computed on demand.
#include "cluster/distribution/fleet.h"

#include <tuple>

namespace neuwerk::distribution {

namespace {

bool is_stale_after(const v1::FleetNode &node, std::uint64_t silent_ms)
{
	return node.has_left() || silent_ms > stale_heartbeat_count * node.node().heartbeat_ms();
}

std::string clone_name(const v1::NodeFacts &clone)
{
	return is_node_id(clone.hostname()) ? clone.hostname() : "unknown";
}

// Two processes ran at the same time if each reported after the other had started. That excludes a reboot.
bool are_clones(const v1::FleetNode &a, const v1::FleetNode &b)
{
	constexpr std::uint64_t delay_margin_ms = 2'000;
	const auto outlived_start = [](const v1::FleetNode &one, const v1::FleetNode &other) {
		const std::uint64_t uptime_ms =
			std::max(other.report().uptime_ms(), other.report().in_force_ms());
		return !is_stale(one) && one.silent_ms() + delay_margin_ms < other.silent_ms() + uptime_ms;
	};
	return a.node().instance_id() != b.node().instance_id() && outlived_start(a, b) &&
	       outlived_start(b, a);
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
	for (int i = 1, first = 0; i < nodes.size(); i++)
		if (!is_same(nodes[first], nodes[i]))
			first = i;
		else if (are_clones(nodes[first], nodes[i]))
			nodes[first].set_clone(clone_name(nodes[i].node()));
	nodes.erase(std::unique(nodes.begin(), nodes.end(), is_same), nodes.end());
}

v1::FleetNode FleetTable::Row::at(Instant now) const
{
	v1::FleetNode seen = node;
	seen.set_silent_ms(in_ms(now - heard));
	if (!clone.empty() && now - clone_seen < clone_memory)
		seen.set_clone(clone);
	return seen;
}

v1::FleetNode *FleetTable::heard(const std::string &node_id, Instant now)
{
	const auto is_full = [&] { return rows_.size() >= node_limit_count && !rows_.contains(node_id); };
	if (is_full())
		forget_heard_before(Instant::max()); // old entries must not lock out a new node
	if (is_full())
		return nullptr;
	rows_[node_id].heard = now;
	return &edit(node_id);
}

v1::FleetNode &FleetTable::edit(const std::string &node_id)
{
	updated_.insert(node_id);
	return rows_.at(node_id).node;
}

const v1::FleetNode &FleetTable::at(const std::string &node_id) const
{
	return rows_.at(node_id).node;
}

// If the keepalive ends a stream, the node counts as silent and not as having left.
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
		if (are_clones(row.at(now), node))
			note_clone(row.has_stream() ? node.node() : row.node.node(), now);
		const bool is_its_goodbye = row.node.via() == relay && row.node.is_open() &&
					    !node.is_open() &&
					    row.heard - heard < std::chrono::seconds(1); // delays differ
		if (row.has_stream() || (heard < row.heard && !is_its_goodbye))
			return;
	} else if (rows_.size() >= node_limit_count) {
		return;
	}
	node.set_via(relay);
	node.set_is_bound(false); // a relay's claim must not lock out a node
	node.clear_is_awaited();
	node.clear_is_revoked();
	node.clear_key_mismatch();
	rows_[id].node = std::move(node);
	rows_[id].heard = heard;
	updated_.insert(id);
}

void FleetTable::note_clone(const v1::NodeFacts &clone, Instant now)
{
	Row &row = rows_.at(clone.node_id());
	row.clone = clone_name(clone);
	row.clone_seen = now;
}

void FleetTable::forget_if_stale(const std::string &node_id, Instant now)
{
	const auto found = rows_.find(node_id);
	if (found == rows_.end() || found->second.has_stream() || !is_stale(found->second.at(now)))
		return;
	updated_.erase(node_id);
	rows_.erase(found);
}

void FleetTable::forget_heard_before(Instant time)
{
	std::erase_if(rows_, [&](const auto &entry) {
		const bool goes = !entry.second.has_stream() && entry.second.heard < time;
		if (goes)
			updated_.erase(entry.first);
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

v1::Fleet FleetTable::take_updates(Instant now)
{
	v1::Fleet fleet;
	for (std::size_t count = 0; count < behind_batch_count && !updated_.empty(); count++) {
		const auto next = updated_.upper_bound(last_sent_);
		last_sent_ =
			std::move(updated_.extract(next == updated_.end() ? updated_.begin() : next).value());
		*fleet.add_nodes() = rows_.at(last_sent_).at(now);
	}
	return fleet;
}

void FleetTable::mark_all_updated()
{
	for (const auto &[id, row] : rows_)
		updated_.insert(id);
}

} // namespace neuwerk::distribution
