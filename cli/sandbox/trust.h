// Makes the command's tools trust the temporary interception CA.
#pragma once

#include "sandbox/caller.h"

namespace neuwerk::cli {

// Returns the CAs in the files that the caller's variables name.
[[nodiscard]] std::string callers_certificates(World &world, const Caller &caller);

// Writes a trust store for each kind of tool, with `ca_pem` beside its usual CAs. Returns the variables that
// name them.
[[nodiscard]] Result<Variables> write_trust_stores(World &world, const Caller &caller,
						   const std::string &ca_pem);
// Covers the system's bundle with the one in `variables`, if there is one.
void mount_trust_store(const Variables &variables);

// Returns a Java key store (JKS) with the entries of `base`, if that is one, and the certificates of `pem`.
[[nodiscard]] std::string java_trust_store(std::string_view base, std::string_view pem);

} // namespace neuwerk::cli
