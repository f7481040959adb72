// Creates, stores and renews the certificates of the HTTPS listener.
#pragma once

#include "base/result.h"
#include "base/crypto/crypto.h"
#include "store/state/session.h"

#include <cstdint>
#include <string>
#include <vector>

namespace neuwerk::api {

// The files of http-tls/. prepare_tls() creates those that are missing or truncated, and renews a generated
// certificate when it is due. TlsOptions::names lists the SANs in order.
struct TlsMaterial {
	std::string certificate_path, key_path, ca_path;
	std::string ca_key_path; // from an operator or the earlier Rust implementation
};
struct TlsOptions {
	std::string directory;
	std::string certificate_path, key_path, ca_path; // empty: <directory>/node.crt, node.key, ca.crt
	std::vector<std::string> names;
	std::int64_t now_s;
};
[[nodiscard]] TlsMaterial tls_material_of(const TlsOptions &options); // The files need not exist.
// Whether prepare_tls() made this certificate, PEM; otherwise an operator installed it.
[[nodiscard]] bool is_own_leaf(const std::string &certificate_pem);
[[nodiscard]] Result<TlsMaterial> prepare_tls(const TlsOptions &options, state::Store &store,
					      const crypto::SealingKey &sealing);
// Renews a generated certificate when a third of its lifetime is left, and at once if its dates came from a
// wrong clock. It changes nothing else, so a running server can call it repeatedly.
[[nodiscard]] Result<> renew_tls(const TlsOptions &options, state::Store &store,
				 const crypto::SealingKey &sealing);
// Replaces the stored CA, and returns the new certificate. The former CA signs the new one before its key is
// deleted, so clients that trust either accept the leaves that renew_tls() then issues.
[[nodiscard]] Result<std::string> rotate_api_ca(state::Store &store, state::Session &session,
						const crypto::SealingKey &sealing);

} // namespace neuwerk::api
