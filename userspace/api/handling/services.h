// Bundles the dependencies of route handlers.
#pragma once

#include "api/handling/policy_control.h"
#include "api/http/cluster.h"
#include "api/http/routes.h"
#include "base/address.h"
#include "base/crypto/crypto.h"
#include "store/identity/identity.h"
#include "store/state/state.h"

#include <boost/json/fwd.hpp>

#include <string>

namespace neuwerk::api {

class Peers;

struct RemovedNode {
	std::string name;
	std::int64_t removed_ms; // Unix time
};

// All of it outlives the server.
struct Services {
	state::Store &store;
	identity::Identity &identity;
	PolicyQueries &queries;
	PolicyControl &policies;
	crypto::SealingKey sealing;
	identity::WallClock now_ms;
	std::string tls_directory;
	std::string external_url;
	std::size_t policy_body_bytes;
	Cluster *cluster = nullptr; // nullptr: standalone
	// Returns true if an event has revoked the token or disabled its user.
	std::function<bool(const identity::Subject &)> is_revoked = {};
	// Each active cluster mode adds its nodes in Component::add_routes().
	std::vector<std::shared_ptr<Peers>> peers = {};
	// Names the data planes that lack the current revision or its confirmation.
	std::function<std::vector<std::string>()> unconfirmed_data_planes = [] {
		return std::vector<std::string>();
	};
	std::function<std::string()> pair_status = {}; // JSON; empty: this node is in no pair
	// Adds the names, drains and differing settings of the members to the body of `cluster info`.
	std::function<void(boost::json::object &)> describe_members = [](boost::json::object &) {};
	// Returns the former members, whose history is gone.
	std::function<std::vector<RemovedNode>()> removed_nodes = [] { return std::vector<RemovedNode>(); };
	// Returns the URL that the policy follows, or "". Writes and comparisons warn about it.
	std::function<std::string()> policy_url = [] { return std::string(); };
	// Adds the state of that URL to the JSON of PolicyControl::policy_status().
	std::function<std::string(std::string)> with_policy_source = [](std::string json) { return json; };
	// Returns when this node's proxy has the stored secrets.
	std::function<void()> await_secrets = [] {};
};

} // namespace neuwerk::api
