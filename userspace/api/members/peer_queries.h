// Queries the other nodes of all active cluster modes, and reports which of them a response covers.
#pragma once

#include "api/handling/peers.h"
#include "api/handling/services.h"
#include "api/members/merges.h"

// Starts the JSON Schema of a response with the members of coverage_of(). Further properties follow it.
// clang-format off
#define NW_ENVELOPE_SCHEMA R"({"type": "object", "properties": {"partial": {"type": "boolean"},)" \
	R"("node_errors": {"type": "array", "items": {"$ref": "#/components/schemas/NodeError"}},)" \
	R"("nodes_queried": {"type": "integer"}, "nodes_responded": {"type": "integer"},)"
// clang-format on

namespace neuwerk::api {

inline constexpr std::size_t node_error_limit_count = 100; // in one response

// Returns `partial`, `node_errors`, `nodes_queried` and `nodes_responded`.
[[nodiscard]] boost::json::object coverage_of(const std::vector<NodeReport> &nodes);
[[nodiscard]] bool wants_only_this_node(const Call &call); // ?consistency=local

// Returns the response with this node's items alone. `own` is a JSON array.
[[nodiscard]] Response own_report(const Result<std::string> &own);
// Merges the items of the other nodes into it. A node that fails is named, and the status stays 200.
[[nodiscard]] Response merged_report(Services &services, const Call &call, const Report &report,
				     const Result<std::string> &own, Merge &merge);

// Passes each item of the other nodes to `take`, which may throw for a malformed one. Returns the coverage,
// which counts this node too.
[[nodiscard]] Result<boost::json::object>
visit_peer_items(Services &services, const Call &call, const Report &report,
		 const std::function<void(const boost::json::value &)> &take);

void add_peer_totals(Services &services, const Call &call, Totals totals, boost::json::object &body);

// Forwards a request without a body to the node that its parameter `node` names. Returns nullopt if this node
// must answer.
[[nodiscard]] std::optional<Response> forward_to_named_node(Services &services, const Call &call,
							    std::string_view own_name);

} // namespace neuwerk::api
