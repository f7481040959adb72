// The two CAs that the API keeps, of its own certificates and of TLS interception: as files and as records.
#pragma once

#include "base/files.h"
#include "base/crypto/crypto.h"
#include "store/records/records.h"
#include "store/state/state.h"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::api {

struct CaKeys {
	std::string_view certificate; // PEM
	std::string_view envelope;    // seals PKCS#8 DER
};
inline constexpr CaKeys http_ca{records::key::http_ca_certificate, records::key::http_ca_key};
inline constexpr CaKeys intercept_ca{records::key::intercept_ca_certificate, records::key::intercept_ca_key};

// Absent: nullopt.
[[nodiscard]] Result<std::optional<std::string>> read_if_there(Files &files, const std::string &path);

// The key raw DER, as the earlier implementation writes it, or PEM. nullopt: neither file is there. Fails
// with invalid_argument for one without the other and for two that are no CA, in either case naming them;
// `what` stands before it, "http tls".
[[nodiscard]] Result<std::optional<crypto::Issued>> read_ca(Files &files, std::string_view what,
							    const std::string &certificate_path,
							    const std::string &key_path);

// Two puts. Fails when the key is none.
[[nodiscard]] Result<std::vector<state::Operation>> ca_records(CaKeys keys, const crypto::Issued &ca,
							       const crypto::SealingKey &sealing);

} // namespace neuwerk::api
