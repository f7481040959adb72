// The certificates of the HTTPS listener: made, kept as records, and renewed in time.
#pragma once

#include "base/result.h"
#include "base/crypto/crypto.h"
#include "store/state/state.h"

#include <cstdint>
#include <string>
#include <vector>

namespace neuwerk::api {

// http-tls/ as spec §1.2: what is missing or cut off is created, and a certificate that neuwerkd made is
// renewed where that is due. `names`: SANs in their order.
struct TlsMaterial {
	std::string certificate_path, key_path, ca_path;
	std::string ca_key_path; // an operator's, or an earlier implementation's
};
struct TlsOptions {
	std::string directory;
	std::string certificate_path, key_path, ca_path; // empty: <directory>/node.crt, node.key, ca.crt
	std::vector<std::string> names;
	std::int64_t now_s;
};
[[nodiscard]] TlsMaterial tls_material_of(const TlsOptions &options); // where it lies, there or not
// Whether prepare_tls() made this certificate, PEM; otherwise an operator installed it.
[[nodiscard]] bool is_own_leaf(const std::string &certificate_pem);
[[nodiscard]] Result<TlsMaterial> prepare_tls(const TlsOptions &options, state::Store &store,
					      const crypto::SealingKey &sealing);
// While a server runs, as often as one likes: renews a certificate that neuwerkd made before a third of its
// life is left, and at once when a clock turns out to have been wrong. Everything else stays as it is.
[[nodiscard]] Result<> renew_tls(const TlsOptions &options, state::Store &store,
				 const crypto::SealingKey &sealing);

} // namespace neuwerk::api
