// Serves /api/v1/node/drain. The node that is asked answers, because a drain is no record of the cluster.
#include "api/http/routes.h"
#include "features/balancer/drain.h"
#include "features/balancer/open_flows.h"

#include <boost/json.hpp>

namespace neuwerk::daemon {

namespace {

// clang-format off
constexpr std::string_view drain_schema = R"({"title": "NodeDrain", "type": "object", "properties": {"drained": {"type": "boolean"},
"reasons": {"type": "array", "items": {"type": "string", "enum": ["operator", "control_plane", "stop"]}},
"finished": {"type": "boolean", "description": "the node is drained, the delay has passed and no flow is open"},
"delay_left_secs": {"type": "integer", "description": "the rest of balancer.drain_delay_secs"},
"open_flows": {"type": ["integer", "null"], "description": "null if the node is not drained or its poller or proxy does not answer"},
"open_flows_capped": {"type": "boolean", "description": "counting has stopped at open_flows"},
"warnings": {"type": "array", "items": {"type": "string"}}}})";
// clang-format on

api::Response describe_drain(Drain &drain)
{
	const DrainProgress now = drain.progress();
	boost::json::array reasons, warnings;
	for (const auto &[applies, name] : {std::pair{now.reasons.by_operator, "operator"},
					    {now.reasons.by_control_plane, "control_plane"},
					    {now.reasons.by_stop, "stop"}})
		if (applies)
			reasons.emplace_back(name);
	if (now.reasons.any() && drain.is_in_pair())
		warnings.emplace_back(
			"this node is in a pair, and the keepalived configuration of `pair setup` ignores a "
			"drain: run `neuwerkctl pair handover` to move the floating addresses");
	return {.body = boost::json::serialize(boost::json::object{
			{"drained", now.reasons.any()},
			{"reasons", reasons},
			{"finished", now.is_finished()},
			{"delay_left_secs", now.delay_left_s},
			{"open_flows",
			 now.open_flows ? boost::json::value(*now.open_flows) : boost::json::value()},
			{"open_flows_capped", now.open_flows == open_flow_limit_count},
			{"warnings", warnings}})};
}

} // namespace

void add_drain_routes(api::Routes &routes, Drain &drain)
{
	const auto add = [&](api::Method method, std::string_view summary) {
		const auto handle = [&drain, method](const api::Call &) {
			const Result<> changed = method == api::Method::get
							 ? Result<>()
							 : drain.set_drained(method == api::Method::put);
			return changed ? describe_drain(drain) : api::error_response(changed.error());
		};
		routes.push_back({.method = method,
				  .path = "/api/v1/node/drain",
				  .access = api::Access::user,
				  .reads = api::Reads::no_body,
				  .documentation = {.tag = "Diagnostics",
						    .summary = summary,
						    .response = drain_schema},
				  .handle = handle});
	};
	add(api::Method::get, "Get whether this node is drained, and its open flows");
	add(api::Method::put, "Drain this node, so that it reports not ready");
	add(api::Method::erase, "Undo the drain of this node");
}

} // namespace neuwerk::daemon
