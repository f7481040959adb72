// Reads and writes the records fleet/nodes/ and fleet/forgotten/.
#include "controller/modes/distribution/known_nodes.h"

#include "base/json_fields.h"
#include "base/crypto/crypto.h"
#include "store/records/records.h"

namespace neuwerk::daemon {

namespace {

struct StoredNode {
	std::int64_t heard_ms = 0; // Unix time
	std::string node;          // a FleetNode
	bool has_level = false;    // An older member writes none.
};

StoredNode stored_node_of(const state::Record &record)
{
	json_fields::Reader fields(record.value, record.key);
	return {fields.number("heard_ms"), crypto::from_base64(fields.text("node")).value_or(""),
		record.value.contains(R"("feature_level")")};
}

// Leaves out everything that changes with each heartbeat.
std::string lasting_fields_of(const v1::FleetNode &node)
{
	v1::FleetNode kept = node;
	kept.clear_silent_ms();
	kept.clear_bundles_sent();
	kept.clear_bytes_sent();
	kept.clear_clone();
	kept.clear_report();
	const v1::Report &report = node.report();
	if (report.has_release())
		*kept.mutable_report()->mutable_release() = report.release();
	if (report.has_refusal())
		*kept.mutable_report()->mutable_refusal() = report.refusal();
	*kept.mutable_report()->mutable_certificate() = report.certificate();
	kept.mutable_report()->set_is_draining(report.is_draining());
	kept.mutable_report()->set_ec2_instance_id(report.ec2_instance_id());
	return kept.SerializeAsString();
}

} // namespace

KnownNodes::KnownNodes(state::Store &store, const Clock &clock, std::function<std::int64_t()> now_ms)
    : store_(store), clock_(clock), now_ms_(std::move(now_ms)), started_(clock.now())
{
}

Result<> KnownNodes::add_changes(const v1::FleetNode &node, std::vector<state::Operation> &operations) const
{
	constexpr std::int64_t delay_margin_ms = 1'000;
	const std::string key = text(records::key::known_nodes, node.node().node_id());
	const std::string marker_key = text(records::key::forgotten_nodes, node.node().node_id());
	const auto record = store_.get(key), marker = store_.get(marker_key);
	if (!record || !marker)
		return std::unexpected(record ? marker.error() : record.error());
	const StoredNode before = *record ? stored_node_of(**record) : StoredNode();
	const StoredNode next{now_ms_() - static_cast<std::int64_t>(node.silent_ms()),
			      lasting_fields_of(node)};
	const bool has_moved = before.heard_ms > next.heard_ms + delay_margin_ms; // to another member
	const bool is_gone = !node.is_open() || distribution::is_stale(node);
	const bool is_current =
		before.has_level && before.node == next.node &&
		std::abs(next.heard_ms - before.heard_ms) < distribution::in_ms(refresh_period);
	if ((is_gone && (*marker || has_moved)) || is_current || (!*record && is_full()))
		return {};
	// Two members would otherwise overwrite the record at every heartbeat of a node and its clone.
	if (v1::FleetNode other; !is_gone && other.ParseFromString(before.node) && other.is_open() &&
				 other.node().instance_id() != node.node().instance_id() &&
				 std::abs(next.heard_ms - before.heard_ms) <
					 distribution::in_ms(distribution::FleetTable::clone_memory))
		return {};
	operations.push_back(*marker ? state::erase(marker_key) : state::require(marker_key, 0));
	operations.push_back(
		state::put(key, json_fields::Writer()
					.set("heard_ms", next.heard_ms)
					.set("feature_level", std::int64_t{node.node().feature_level()})
					.set("node", crypto::to_base64(next.node))
					.json()));
	return {};
}

Result<> KnownNodes::save(const v1::Fleet &updated)
{
	std::vector<state::Operation> operations;
	for (const v1::FleetNode &node : updated.nodes())
		NW_TRY(add_changes(node, operations));
	if (operations.empty())
		return {};
	return store_.write({std::move(operations), "neuwerkd"}).transform([](state::Index) {});
}

Result<std::set<std::string>> KnownNodes::forgotten() const
{
	return store_.list(records::key::forgotten_nodes)
		.transform([](const std::vector<state::Record> &markers) {
			std::set<std::string> ids;
			for (const state::Record &marker : markers)
				ids.insert(marker.key.substr(records::key::forgotten_nodes.size()));
			return ids;
		});
}

Result<> KnownNodes::complete(v1::Fleet &fleet, Add wanted) const
{
	const auto stored = store_.list(records::key::known_nodes);
	const auto hidden = forgotten();
	if (!stored || !hidden)
		return std::unexpected(stored ? hidden.error() : stored.error());
	count_ = stored->size();
	auto &nodes = *fleet.mutable_nodes();
	const auto is_hidden = [&](const v1::FleetNode &node) {
		return distribution::is_stale(node) && hidden->contains(node.node().node_id());
	};
	nodes.erase(std::remove_if(nodes.begin(), nodes.end(), is_hidden), nodes.end());
	std::set<std::string> listed;
	for (const v1::FleetNode &node : nodes)
		listed.insert(node.node().node_id());
	for (const state::Record &record : *stored) {
		const std::string id = record.key.substr(records::key::known_nodes.size());
		if (listed.contains(id))
			continue;
		const StoredNode last = stored_node_of(record);
		v1::FleetNode node;
		if (!node.ParseFromString(last.node))
			node.Clear(); // The key still shows that the node exists.
		if (node.is_open() && wanted == Add::disconnected)
			continue;
		if (node.is_open())
			node.set_rejection("it has not reconnected since its control plane stopped");
		node.mutable_node()->set_node_id(id);
		node.set_is_awaited(node.is_open() && awaits_reconnections());
		node.set_is_open(false);
		node.set_has_left(true);
		node.set_silent_ms(std::max<std::int64_t>(now_ms_() - last.heard_ms, 0));
		nodes.Add(std::move(node));
	}
	return {};
}

Result<> KnownNodes::forget(state::Session &session, const std::string &node_id) const
{
	return session
		.write({state::collect(std::string(records::key::forgotten_nodes),
				       now_ms_() - 2 * distribution::in_ms(distribution::FleetTable::memory)),
			state::put(text(records::key::forgotten_nodes, node_id), ""),
			state::erase(text(records::key::known_nodes, node_id)),
			state::erase(text(records::key::drained_nodes, node_id))})
		.transform([](state::Index) {});
}

} // namespace neuwerk::daemon
