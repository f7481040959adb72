// Renders the members, statistics and details of a cluster as JSON.
#include "api/members/cluster_view.h"

#include "api/handling/handling.h"
#include "base/text.h"
#include "base/timestamps.h"
#include "store/identity/identity.h"

#include <boost/json/value.hpp>

#include <algorithm>
#include <utility>
#include <vector>

namespace neuwerk::api {

namespace json = boost::json;

namespace {

json::value text_or_null(const std::string &text)
{
	return text.empty() ? json::value() : json::value(text);
}

json::value number_or_null(const std::optional<std::uint64_t> &number)
{
	return number ? json::value(*number) : json::value();
}

std::string name_or_empty(const std::string &node_id)
{
	return node_id.empty() ? std::string() : decimal_node_id(node_id);
}

bool is_leader(const ClusterNode &node)
{
	return node.role == "leader";
}

// How far a node is behind the leader, in entries; nullopt where only the leader knows.
struct Progress {
	std::optional<std::uint64_t> matched, lag;
	bool connected; // The progress of a disconnected node may be outdated.
	[[nodiscard]] bool is_caught_up() const
	{
		return connected && lag == 0U;
	}
};

Progress progress_of(const ClusterNode &node, const ClusterState &state)
{
	Progress progress{.matched = is_leader(node) && state.raft_view.leads
					     ? std::optional(state.last_index)
					     : node.matched,
			  .lag = {},
			  .connected = node.connected};
	if (progress.matched)
		progress.lag = state.last_index - std::min(state.last_index, *progress.matched);
	return progress;
}

void add_progress(json::object &to, const Progress &progress)
{
	to["matched_index"] = number_or_null(progress.matched);
	to["lag_entries"] = number_or_null(progress.lag);
	to["caught_up"] = progress.is_caught_up();
}

// Returns whether the node is a connected voter within the lag limit. Only the leader knows the lag of other
// nodes, so a follower counts every connected voter.
bool is_replica(const ClusterNode &node, const ClusterState &state)
{
	const auto matched = progress_of(node, state).matched;
	return node.is_voter && node.connected &&
	       (!matched || *matched + state.lag_limit_entries >= state.commit_index);
}

// With a failure tolerance of 0, two replicas still have every record.
json::value availability_of(const ClusterState &state)
{
	if (state.losses_survived != 0)
		return true;
	std::size_t present = 0;
	for (const ClusterNode &node : state.nodes)
		present += is_replica(node, state) ? 1 : 0;
	return present >= 2 ? json::value("read-only-safe") : json::value(false);
}

json::object node_of(const ClusterNode &node, const ClusterState &state)
{
	json::object out{{"node_id", decimal_node_id(node.node_id)},
			 {"uuid", node.node_id},
			 {"raft_id", node.raft_id},
			 {"endpoint", node.endpoint},
			 {"join_endpoint", text_or_null(node.join_endpoint)},
			 {"role", node.role},
			 {"is_voter", node.is_voter},
			 {"is_self", node.is_self},
			 {"status", node.status},
			 {"connected", node.connected},
			 {"heard_ms", number_or_null(node.heard_ms)},
			 {"clock_offset_ms",
			  node.clock_offset_ms ? json::value(*node.clock_offset_ms) : json::value()},
			 {"last_error", text_or_null(node.last_error)},
			 {"dataplane_applied_rev", number_or_null(node.enforced_revision)},
			 {"service_applied_rev", number_or_null(node.enforced_revision)},
			 {"policy_fault", text_or_null(node.policy_fault)},
			 {"certificate_expires_at",
			  node.expires_s ? json::value(format_time_s(*node.expires_s)) : json::value()}};
	if (!node.version.empty())
		out["version"] = node.version;
	add_progress(out, progress_of(node, state));
	return out;
}

} // namespace

std::string decimal_node_id(std::string_view node_id)
{
	const auto uuid = parse_uuid(node_id);
	if (!uuid)
		return std::string(node_id);
	std::string digits = "0"; // digit values, not characters; the least significant first
	digits.front() = 0;
	for (const char hex : *uuid) {
		if (hex == '-')
			continue;
		int carry = hex_digit(hex);
		for (char &digit : digits) {
			carry += digit * 16;
			digit = static_cast<char>(carry % 10);
			carry /= 10;
		}
		for (; carry > 0; carry /= 10)
			digits += static_cast<char>(carry % 10);
	}
	for (char &digit : digits)
		digit = static_cast<char>(digit + '0');
	std::ranges::reverse(digits);
	return digits;
}

json::array members_of(const ClusterState &state)
{
	json::array members;
	for (const ClusterNode &node : state.nodes)
		members.push_back(json::object{{"node_id", decimal_node_id(node.node_id)},
					       {"raft_id", node.raft_id},
					       {"addr", node.endpoint},
					       {"role", node.role},
					       {"is_voter", node.is_voter},
					       {"cloud_status", "unknown"},
					       {"drain_state", nullptr},
					       {"termination_event_id", nullptr},
					       {"auto_evict_reason", nullptr}});
	return members;
}

json::object stats_of(const ClusterState &state)
{
	std::vector<std::pair<std::string, const ClusterNode *>> sorted;
	for (const ClusterNode &node : state.nodes)
		sorted.emplace_back(decimal_node_id(node.node_id), &node);
	std::ranges::sort(sorted, [](const auto &a, const auto &b) {
		return std::pair(!is_leader(*a.second), a.first) < std::pair(!is_leader(*b.second), b.first);
	});
	json::array nodes;
	std::size_t follower_count = 0, caught_up_count = 0;
	for (const auto &[node_id, node] : sorted) {
		const Progress progress = progress_of(*node, state);
		if (!is_leader(*node)) {
			follower_count++;
			caught_up_count += progress.is_caught_up() ? 1 : 0;
		}
		json::object row{{"node_id", node_id},
				 {"addr", node->endpoint},
				 {"role", is_leader(*node) ? "leader" : "follower"}};
		add_progress(row, progress);
		nodes.push_back(std::move(row));
	}
	return {{"is_leader", state.raft_view.leads},     {"current_term", state.term},
		{"last_log_index", state.last_index},     {"last_applied", state.raft_view.index},
		{"node_count", state.nodes.size()},       {"follower_count", follower_count},
		{"followers_caught_up", caught_up_count}, {"nodes", std::move(nodes)}};
}

json::object info_of(const ClusterState &state, std::int64_t now_ms)
{
	json::array nodes;
	for (const ClusterNode &node : state.nodes)
		nodes.push_back(node_of(node, state));
	return {{"generated_at", format_time(now_ms)},
		{"cluster_id", state.cluster_id},
		{"epoch", state.epoch},
		{"self", name_or_empty(state.self)},
		{"is_leader", state.raft_view.leads},
		{"leader", text_or_null(name_or_empty(state.raft_view.leader))},
		{"term", state.term},
		{"last_index", state.last_index},
		{"commit_index", state.commit_index},
		{"applied_index", state.raft_view.index},
		{"voter_count", state.voter_count},
		{"quorum", state.quorum},
		{"voters_connected", state.connected_voter_count()},
		{"ha", availability_of(state)},
		{"losses_survived", state.losses_survived},
		{"policy_revision", state.policy_revision},
		{"plan", text_or_null(state.plan)},
		{"nodes", std::move(nodes)},
		{"removed", json::array(state.removed.begin(), state.removed.end())},
		{"warnings", json::array(state.warnings.begin(), state.warnings.end())}};
}

} // namespace neuwerk::api
