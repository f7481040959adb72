// Everything that handlers work on.
#pragma once

#include "api/handling/policy_control.h"
#include "api/http/cluster.h"
#include "api/http/routes.h"
#include "base/address.h"
#include "crypto/crypto.h"
#include "identity/identity.h"
#include "state/state.h"

#include <string>

namespace neuwerk::api {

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
};

} // namespace neuwerk::api
