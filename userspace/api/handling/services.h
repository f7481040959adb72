// Everything that handlers work on.
#pragma once

#include "api/handling/appliance.h"
#include "api/handling/fabrics.h"
#include "api/http/cluster.h"
#include "api/http/routes.h"
#include "crypto/crypto.h"
#include "identity/identity.h"
#include "state/state.h"
#include "api/handling/control_plane.h"

#include <string>

namespace neuwerk::api {

// All of it outlives the server.
struct Services {
	state::Store &store;
	identity::Identity &identity;
	Appliance &appliance;
	PolicyControl &policies;
	crypto::SealingKey sealing;
	identity::WallClock now_ms;
	std::string tls_directory;
	std::string external_url;
	std::size_t policy_body_bytes;
	Cluster *cluster = nullptr;                          // nullptr: standalone
	ControlPlane *control_plane = nullptr;               // of a member
	std::function<std::string()> data_plane_status = {}; // JSON; empty: this node is none
	std::function<Result<PolicyWritten>()> reload = {};  // of the configuration file
	Fabrics *fabrics = nullptr;
};

} // namespace neuwerk::api
