// Compares the nodes that are down with the states of their instances.
#include "features/discovery/sweep.h"

#include "base/text.h"

#include <algorithm>

namespace neuwerk::discovery {

namespace {

// Returns "" if the node may be forgotten.
std::string reason_to_keep(const Node &node, const Instances &instances)
{
	if (!is_instance_id(node.instance_id))
		return "it has reported no instance id";
	const auto found = instances.find(node.instance_id);
	if (found == instances.end())
		return text("EC2 does not list its instance ", node.instance_id);
	if (found->second.state != "terminated")
		return text("its instance ", node.instance_id, " is ", found->second.state);
	return "";
}

} // namespace

Result<Sweep> sweep(aws::Client &client, const NodeRegistry &registry)
{
	const auto before = registry.list();
	if (!before)
		return std::unexpected(before.error());
	std::set<std::string> ids;
	for (const Node &node : *before)
		if (node.is_down && is_instance_id(node.instance_id))
			ids.insert(node.instance_id);
	const auto instances = NW_TRY(list_by_id(client, ids));
	const auto after = NW_TRY(ids.empty() ? before : registry.list());
	Sweep done;
	for (const Node &node : after) {
		if (!node.is_down || std::ranges::find(*before, node) == before->end())
			continue;
		std::string reason = reason_to_keep(node, instances);
		if (reason.empty() && done.forgotten.size() < Sweep::forget_limit_count) {
			if (const auto forgotten = registry.forget(node))
				done.forgotten.push_back(node);
			else if (forgotten.error().kind != ErrorKind::not_found) // Another member was faster.
				reason = text("its instance ", node.instance_id, " is terminated, but ",
					      forgotten.error().what);
		}
		if (!reason.empty())
			done.kept.push_back(text(node.label, " is down and not forgotten: ", reason));
	}
	return done;
}

} // namespace neuwerk::discovery
