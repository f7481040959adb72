// Manages the CA of the HTTPS certificates. The store holds it with a sealed key, and clients get ca.crt.
#pragma once

#include "api/certificates/tls_material.h"
#include "base/files.h"
#include "store/state/session.h"

#include <optional>
#include <string>

namespace neuwerk::api {

class HttpCa {
public:
	HttpCa(Files &files, TlsMaterial material, state::Store &store, const crypto::SealingKey &sealing,
	       std::int64_t now_s)
	    : files_(files), material_(std::move(material)), store_(store), sealing_(sealing), now_s_(now_s)
	{
	}

	// Returns the stored certificate as PEM, or nullopt. If a wrong clock gave a generated CA bad dates,
	// the CA is first reissued with the same name and key.
	[[nodiscard]] Result<std::optional<std::string>> certificate();
	// Takes the CA from the store, or else from the files, or else creates one. With `replaces_lost_ca`,
	// it also creates one if ca.crt exists but its key is lost.
	[[nodiscard]] Result<crypto::Issued> find_or_create(bool replaces_lost_ca = false);
	// Stores the CA if the files hold both certificate and key.
	[[nodiscard]] Result<> import();
	// Returns the cross-certificates that lead from the former CAs to this one, as PEM.
	[[nodiscard]] Result<std::string> chain_of(const std::string &certificate);
	// See rotate_api_ca().
	[[nodiscard]] Result<std::string> rotate(state::Session &session);
	// Writes the stored certificate to ca.crt.
	[[nodiscard]] Result<> publish(const std::string &certificate);

private:
	using MaybeCa = Result<std::optional<crypto::Issued>>;

	MaybeCa stored();
	[[nodiscard]] Result<std::string> redate(const state::Record &certificate);
	[[nodiscard]] Result<> store(const crypto::Issued &ca);

	Files &files_;
	const TlsMaterial material_;
	state::Store &store_;
	const crypto::SealingKey &sealing_;
	const std::int64_t now_s_;
};

} // namespace neuwerk::api
