// Whose word counts in a fabric. The shared key makes a member; only a signer restricts others, changes keys
// or is handed a caller's credentials.
//
// All nodes with the same records derive the same signer from their root key, and so trust each other.
#pragma once

#include "crypto/crypto.h"
#include "daemon/config/config.h"
#include "fabric/types.h"

#include "neuwerk/v1/gossip.pb.h"

namespace neuwerk::daemon {

[[nodiscard]] crypto::SigningKey signer_of(const crypto::SealingKey &sealing);
[[nodiscard]] v1::gossip::About about_of(const fabric::Member &member);

class Trust {
public:
	Trust(crypto::SigningKey own, const FabricConfig &config);

	[[nodiscard]] const crypto::SigningKey &own() const
	{
		return own_;
	}
	// For this node's record.
	[[nodiscard]] std::string about(std::string_view node_public_key, std::string_view node_id) const;

	[[nodiscard]] bool accepts(std::string_view signer) const;
	[[nodiscard]] bool trusts(const fabric::Member &member) const;
	// By its own word, which is good for a warning.
	[[nodiscard]] bool is_accepted_by(const fabric::Member &member) const;

private:
	const crypto::SigningKey own_;
	std::vector<std::string> accepted_;
	const bool accepts_all_;
};

} // namespace neuwerk::daemon
