// Decides which members of a fabric this node trusts. The shared key is enough for membership. Emitting a
// guarded event, changing keys and receiving a caller's credentials also need an accepted signer.
//
// Nodes that share a store derive the same signer from its root key, so they trust each other.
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
	// Returns the field `about` of this node's member record.
	[[nodiscard]] std::string about(std::string_view node_public_key, std::string_view node_id) const;

	[[nodiscard]] bool accepts(std::string_view signer) const;
	[[nodiscard]] bool trusts(const fabric::Member &member) const;
	// Relies on the member's own claim, which is sufficient for a warning.
	[[nodiscard]] bool is_accepted_by(const fabric::Member &member) const;

private:
	const crypto::SigningKey own_;
	std::vector<std::string> accepted_;
	const bool accepts_all_;
};

} // namespace neuwerk::daemon
