// Defines the route table, from which the server dispatches requests and generates the OpenAPI document.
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
	open,    // no authentication
	user,    // any valid token for GET and HEAD; role admin for everything else
	token,   // any valid token, whatever the method: for read-only queries that need a body
	clients, // role admin or readonly, whatever the method: for reading data about clients
	admin,   // role admin, whatever the method
	view,    // role admin or cluster.view
	local,   // the Unix socket only: 404 elsewhere
};

inline constexpr std::string_view cluster_view = "cluster.view";
inline constexpr std::string_view cache_role = "cache."; // followed by the name of a cache

// Returns "" unless the access is for administrators and one other role.
[[nodiscard]] constexpr std::string_view role_beside_admin(Access access)
{
	if (access == Access::clients)
		return "readonly";
	return access == Access::view ? cluster_view : "";
}

// A write method needs no administrator on such a route.
[[nodiscard]] constexpr bool ignores_method(Access access)
{
	return access == Access::token || access == Access::clients;
}

[[nodiscard]] inline bool lacks_role_beside_admin(const identity::Subject &subject, Access access)
{
	const std::string_view role = role_beside_admin(access);
	return !role.empty() && !subject.is_admin() && !subject.has_role(role);
}

// Selects the cluster member that answers. This node answers every GET with ?consistency=local.
enum class Placement {
	here,            // data that is local, or the same on every node
	leader,          // writes of records, and reads that must not be stale; 503 without a leader
	leader_or_stale, // other reads of records; without a leader this node answers, with X-Cluster-Stale
};

enum class Reads { no_body, json_body, policy_body }; // 2 MiB; policy_body: api.policy_body_max_mib

struct Schema {
	std::string_view name;
	std::string_view json; // JSON Schema
};

// Describes a route for OpenAPI. `request` and `response` are JSON Schemas as text, or names in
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
	// Returns a recently cached response. It runs first, on the I/O thread, and must take only
	// microseconds. If it returns nullopt, `handle` is called.
	std::function<std::optional<Response>()> recall = nullptr;
	// Replaces `handle` on a route that changes records. All writes must use the session
	// (remembered_answers.h).
	std::function<Response(const Call &, state::Session &)> change = nullptr;
	// Runs between the commit of a change and its response.
	std::function<void()> await_effect = nullptr;
};

using Routes = std::vector<Route>;

// OpenAPI 3.1 of the table. `schemas` become components.
[[nodiscard]] std::string openapi(const Routes &routes, const std::vector<Schema> &schemas);

} // namespace neuwerk::api
