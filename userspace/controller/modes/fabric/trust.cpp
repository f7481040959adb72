// Creates and verifies the warrant in a member's record: its signer's signature over its node key.
#include "controller/modes/fabric/trust.h"

#include "base/text.h"
#include "base/crypto/seal.h"
#include "cluster/fabric/keys.h"

#include <algorithm>

namespace neuwerk::daemon {

namespace {

constexpr std::size_t short_key_bytes = 4, seed_bytes = 32;
constexpr std::string_view warrant_label = "neuwerk fabric 1 warrant";

} // namespace

// The first root key gives the signer, because other clusters name it in their configuration.
crypto::SigningKey signer_of(const crypto::SealingKey &sealing)
{
	return crypto::derive_signing_key(
		crypto::hkdf_sha256("", sealing.secrets().back(), "neuwerk fabric 1 signer", seed_bytes));
}

v1::gossip::About about_of(const fabric::Member &member)
{
	v1::gossip::About about;
	return about.ParseFromString(member.about) ? about : v1::gossip::About();
}

bool may_trust_key(const Config &config, const std::string &fabric)
{
	return !config.cluster && !config.subscription &&
	       (fabric == config.gossip.records_fabric || fabric == config.gossip.session_fabric);
}

Trust::Trust(crypto::SigningKey own, const FabricConfig &config)
    : own_(std::move(own)), accepted_(config.signers), accepts_all_(config.accepts_all_signers),
      limits_signers_(config.has_event_acl && !accepts_all_)
{
	accepted_.push_back(own_.public_key);
}

std::string Trust::about(std::string_view node_public_key, std::string_view node_id,
			 std::string_view instance_id) const
{
	v1::gossip::About about;
	about.set_signer(own_.public_key);
	about.set_warrant(crypto::sign(own_.private_pkcs8, text(warrant_label, node_public_key)).value());
	for (const std::string &signer : accepted_)
		about.mutable_accepted()->append(signer, 0, short_key_bytes);
	about.set_accepts_all(accepts_all_);
	about.set_blocks_ipv6(true);
	about.set_trusts_key(trusts_key());
	about.set_limits_signers(trusts_key() && limits_signers_);
	about.set_node_id(std::string(node_id));
	about.set_instance_id(std::string(instance_id));
	return about.SerializeAsString();
}

bool Trust::accepts(std::string_view signer) const
{
	const std::lock_guard lock(mutex_);
	return accepts_all_ || std::ranges::count(accepted_, signer) != 0 ||
	       (accepts_key_holders() && key_holders_.contains(signer));
}

bool Trust::shares_key_trust(const fabric::Member &member) const
{
	return trusts_key() && about_of(member).trusts_key();
}

void Trust::note_ring(const std::vector<std::string> &ring)
{
	has_example_key_ = std::ranges::any_of(ring, fabric::is_example_key);
}

void Trust::note_member(std::string_view about)
{
	const auto fields = about_of({.about = std::string(about)});
	const std::lock_guard lock(mutex_);
	if (!fields.trusts_key())
		key_holders_.erase(fields.signer());
	else if (key_holders_.size() < fabric::member_limit_count)
		key_holders_.insert(fields.signer());
}

bool Trust::trusts(const fabric::Member &member) const
{
	const auto about = about_of(member);
	return accepts(member.public_key) || (accepts_key_holders() && about.trusts_key()) ||
	       (accepts(about.signer()) &&
		crypto::verify(about.signer(), text(warrant_label, member.public_key), about.warrant()));
}

bool Trust::is_accepted_by(const fabric::Member &member) const
{
	const auto about = about_of(member);
	for (std::size_t at = 0; at < about.accepted().size(); at += short_key_bytes)
		if (about.accepted().compare(at, short_key_bytes, own_.public_key, 0, short_key_bytes) == 0)
			return true;
	return about.accepts_all() || (shares_key_trust(member) && !about.limits_signers());
}

} // namespace neuwerk::daemon
