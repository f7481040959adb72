// The one table of routes: the server serves from it, the OpenAPI document is printed from it.
#pragma once

#include "api/http/http.h"

#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::state {
class Session;
}

namespace neuwerk::api {

enum class Access {
	open,  // nobody is asked who they are
	user,  // any valid token for GET and HEAD; role admin for everything else (spec §3.1)
	token, // any valid token, whatever the method: a question that needs a body and changes nothing
	admin, // role admin, whatever the method
	view,  // role admin or cluster.view (spec/cluster.md §3.8)
	local, // the Unix socket only: 404 elsewhere
};

inline constexpr std::string_view cluster_view = "cluster.view";
inline constexpr std::string_view cache_role = "cache."; // followed by the name of a cache

// Who answers in a cluster (spec/http-api §4.1, spec/cluster §3.4.5). GETs with ?consistency=local: this
// node.
enum class Placement {
	here,            // what is this node's own, or the same everywhere
	leader,          // writes of records, and reads that must not be old; 503 while no leader is known
	leader_or_stale, // other reads of records: from this node, X-Cluster-Stale, while no leader answers
};

enum class Reads { no_body, json_body, policy_body }; // 2 MiB; policy_body: api.policy_body_max_mib

struct Schema {
	std::string_view name;
	std::string_view json; // JSON Schema
};

// What OpenAPI says of a route. `request` and `response` are JSON Schemas as text, or names of
// "#/components/schemas/…" written as "#Name"; empty: none.
struct Documentation {
	std::string_view
		tag; // Auth, Policies, Integrations, Service Accounts, Settings, Threats, Diagnostics
	std::string_view summary;
	std::string_view request = "";
	std::string_view response = "";
	std::string_view response_type = "application/json";
	std::vector<std::string_view> query = {}; // names of query parameters
	int success = 200;
	std::vector<Schema> schemas = {}; // named schemas that this route defines
};

inline constexpr std::string_view any_path = "*"; // matches a path that no other route has

struct Route {
	Method method;
	std::string_view path; // "/api/v1/service-accounts/{id}", or any_path
	Access access;
	Reads reads;
	Placement placement = Placement::here;
	Documentation documentation;
	// Called on a worker thread; may block (a write waits for its fsync). Must not throw.
	std::function<Response(const Call &)> handle;
	// Answers from memory in microseconds: runs on the I/O thread, unless it is placed elsewhere.
	bool quick = false;
	// The answer that is at hand from a moment ago: asked first, on the I/O thread, in microseconds.
	// nullopt: `handle` is called.
	std::function<std::optional<Response>()> recall = nullptr;
	// Instead of `handle`, where records are changed: all of it through the session
	// (remembered_answers.h).
	std::function<Response(const Call &, state::Session &)> change = nullptr;
};

using Routes = std::vector<Route>;

// OpenAPI 3.1 of the table. `schemas` become components.
[[nodiscard]] std::string openapi(const Routes &routes, const std::vector<Schema> &schemas);

} // namespace neuwerk::api
