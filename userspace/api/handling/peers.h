// Declares the interface through which a handler queries other nodes. Each cluster mode implements it.
#pragma once

#include "api/http/cluster.h"
#include "api/http/routes.h"

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

namespace neuwerk::api {

inline constexpr std::string_view node_header = "x-neuwerk-node";

// A list that each node keeps for itself.
struct Report {
	enum class Kind : std::uint8_t {
		findings,
		threats,
		group_hits,
		rule_hits,
		traffic,
		raft_labels,
		history,
		changes
	};

	Kind kind;
	std::string path, query;       // of the GET request to which a node returns only its own items
	std::uint32_t limit_count = 0; // the value of `limit`, if the list has the newest items first
};

struct NodeReport {
	enum class State : std::uint8_t {
		responded,
		failed,
		no_node, // The entry only has an error that concerns several nodes.
	};

	std::string node_id;
	State state = State::responded;
	std::string error = {}; // why items are missing or out of date
	boost::json::array items = {};
};

enum class Totals : std::uint8_t { counters, stats };

// The other nodes of one cluster mode. A mode overrides what it supports. Safe from every thread.
class Peers {
public:
	using IsFinal = std::function<bool(const Response &)>;

	virtual ~Peers() = default;

	// Returns an entry for each node, also for one that is down. Fails if the nodes are not known.
	[[nodiscard]] virtual Result<std::vector<NodeReport>> collect(const Call &, const Report &)
	{
		return {};
	}
	// Adds the packet counts of the nodes to the body of GET /counters or GET /stats.
	virtual void add_totals(Totals, boost::json::object &) {}
	// Sends the request to one reachable node after another, and returns the first final response.
	[[nodiscard]] virtual std::optional<Response> send_until(const PassedRequest &, const IsFinal &)
	{
		return std::nullopt;
	}
	// Sends the caller's request to the node that has this name, id or address. The response has that
	// node's id in X-Neuwerk-Node. Returns nullopt if it is this node, and not_found if there is none.
	[[nodiscard]] virtual Result<std::optional<Response>> send_to(const std::string &name, const Call &,
								      const PassedRequest &)
	{
		return fail(ErrorKind::not_found, name);
	}
};

} // namespace neuwerk::api
