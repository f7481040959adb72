// Reads and verifies the certificate chain that a server has sent.
#pragma once

#include "base/result.h"

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

namespace neuwerk::inspection {

// The CAs that a chain may end in. Safe from every thread.
class TrustAnchors {
public:
	// The system's trust store, and the certificates in `more_pem`.
	[[nodiscard]] static TrustAnchors of_system(std::span<const std::string> more_pem = {});
	[[nodiscard]] static TrustAnchors of_pem(std::span<const std::string> pem);

private:
	friend class ServerCertificate;
	struct Store;
	std::shared_ptr<const Store> store_;
};

// Safe from every thread.
class ServerCertificate {
public:
	static constexpr std::size_t chain_limit_count = 16;

	// `chain_der` has the leaf first. The others may come in any order.
	[[nodiscard]] static Result<std::shared_ptr<const ServerCertificate>>
	read(std::span<const std::string> chain_der);

	// Returns why the chain is not valid for a TLS server at `now_s` (Unix time), or the empty string.
	// The name of the server is not checked.
	[[nodiscard]] std::string problem(const TrustAnchors &anchors, std::int64_t now_s) const;

	std::string subject; // in certificate order, such as C=DE,O=Acme,CN=a.test
	std::vector<std::string> dns_names, common_names; // in lower case, without a final dot
	std::string fingerprint_sha256;                   // 64 hex digits in lower case
	std::vector<std::string> chain_der;               // as given to read()

private:
	struct Chain;
	std::shared_ptr<Chain> chain_;
};

} // namespace neuwerk::inspection
