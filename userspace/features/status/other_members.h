// Sends one GET request to each other member of a Raft cluster or of a leaderless cluster.
#pragma once

#include "api/handling/services.h"

#include <boost/json.hpp>

// Starts the JSON Schema of a response with the envelope. Further properties follow it.
// clang-format off
#define NW_ENVELOPE_SCHEMA R"({"type": "object", "properties": {"partial": {"type": "boolean"},)" \
	R"("node_errors": {"type": "array", "items": {"$ref": "#/components/schemas/NodeError"}},)" \
	R"("nodes_queried": {"type": "integer"}, "nodes_responded": {"type": "integer"},)"
// clang-format on

namespace neuwerk::daemon {

class FabricNode;

struct OtherMembers {
	api::Services &services;
	FabricNode &fabric;
	std::string records_fabric; // empty: the node is in no leaderless cluster

	using TakeItem = std::function<void(const boost::json::value &)>; // may throw for a malformed item
	// Passes their items to `take`. Returns the envelope, which has no items and counts this node, too.
	[[nodiscard]] Result<boost::json::object> ask(const api::Call &call, std::string_view path,
						      std::string_view query, const TakeItem &take) const;
};

} // namespace neuwerk::daemon
