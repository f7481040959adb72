// Loads and saves the key ring of one fabric.
//
// A rotated ring is saved with a digest of the configured keys. It applies until the operator changes those.
#pragma once

#include "crypto/crypto.h"
#include "daemon/config/config.h"
#include "state/state.h"

namespace neuwerk::daemon {

// Where <secrets.NAME> is looked for, in this order.
struct SecretSources {
	Files &files;
	std::vector<std::string> directories;                  // a file NAME
	std::function<const char *(const char *)> environment; // NEUWERK_SECRET_NAME
	const state::Store &store;
	crypto::SealingKey sealing;
};

// Fails with not_found, naming the sources.
[[nodiscard]] Result<std::string> find_secret(const SecretSources &sources, const std::string &name);

struct SharedKeys {
	std::vector<std::string> configured, ring; // the primary first

	[[nodiscard]] static Result<SharedKeys> load(const SecretSources &sources, const FabricConfig &config,
						     const std::string &path);
	[[nodiscard]] Result<> save(const SecretSources &sources, const std::string &path) const;
};

} // namespace neuwerk::daemon
