// Reads the HTTPS CA or the TLS interception CA from files, and converts it to records.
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

// Returns nullopt if the file does not exist.
[[nodiscard]] Result<std::optional<std::string>> read_if_there(Files &files, const std::string &path);

// The key is PEM, or raw DER as the earlier Rust implementation writes it. Returns nullopt if neither file
// exists. Fails with invalid_argument, naming the files, if one is missing or they do not form a CA. `what`
// is the prefix of the error, such as "http tls".
[[nodiscard]] Result<std::optional<crypto::Issued>> read_ca(Files &files, std::string_view what,
							    const std::string &certificate_path,
							    const std::string &key_path);

// Returns two put operations. Fails if the key is invalid.
[[nodiscard]] Result<std::vector<state::Operation>> ca_records(CaKeys keys, const crypto::Issued &ca,
							       const crypto::SealingKey &sealing);

} // namespace neuwerk::api
