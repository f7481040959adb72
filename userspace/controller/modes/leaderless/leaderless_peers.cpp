// Takes the members from the records, so that one that is down is still missed after a restart.
#include "controller/modes/leaderless/leaderless_peers.h"

#include "api/members/fan_out.h"
#include "base/text.h"

namespace neuwerk::daemon {

Result<std::vector<api::NodeReport>> LeaderlessPeers::collect(const api::Call &call,
							      const api::Report &report)
{
	const RecordsStatus status =
		status_().value_or(RecordsStatus()); // It fails outside a leaderless cluster.
	std::vector<std::string> ids;
	for (const RecordsMember &member : status.members)
		if (!member.is_self)
			ids.push_back(member.id);
	if (ids.empty())
		return {};
	const bool is_capped = report.limit_count > item_limit_count;
	api::PassedRequest passed = api::request_as_caller(call, "GET", report.path);
	passed.request.query = is_capped ? text(report.query, "&limit=", item_limit_count) : report.query;
	const auto responses = send_(call, ids, std::move(passed));
	std::vector<api::NodeReport> nodes;
	for (const std::string &id : ids) {
		api::NodeReport node{id, api::NodeReport::State::failed,
				     "it is down, or requests are not routed to it"};
		if (!responses)
			node.error = responses.error().what;
		else if (responses->contains(id))
			node = api::read_report(id, responses->at(id));
		if (is_capped && node.items.size() == item_limit_count)
			node.error = text("only its ", item_limit_count, " newest findings are included");
		nodes.push_back(std::move(node));
	}
	return nodes;
}

} // namespace neuwerk::daemon
