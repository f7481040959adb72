// The ring of one fabric: the keys of the configuration, or what a rotation has made of them since.
//
// A rotation is saved beside a digest of the configured keys, and counts until somebody changes those.
#pragma once

#include "crypto/crypto.h"
#include "daemon/config/config.h"
#include "state/state.h"

namespace neuwerk::daemon {

// Where <secrets.NAME> is looked for, in this order.
struct SecretPlaces {
	Files &files;
	std::vector<std::string> directories;                  // a file NAME
	std::function<const char *(const char *)> environment; // NEUWERK_SECRET_NAME
	const state::Store &store;
	crypto::SealingKey sealing;
};

// Fails with not_found, naming the places.
[[nodiscard]] Result<std::string> find_secret(const SecretPlaces &places, const std::string &name);

struct SharedKeys {
	std::vector<std::string> configured, ring; // the primary first

	[[nodiscard]] static Result<SharedKeys> load(const SecretPlaces &places, const FabricConfig &config,
						     const std::string &path);
	[[nodiscard]] Result<> save(const SecretPlaces &places, const std::string &path) const;
};

} // namespace neuwerk::daemon
