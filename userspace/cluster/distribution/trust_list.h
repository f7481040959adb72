// Signs, verifies and caches the list of the tokens, revocations and TLS key of a control plane.
#pragma once

#include "cluster/distribution/bundle_cache.h"

#include <memory>
#include <optional>
#include <vector>

namespace neuwerk::distribution {

[[nodiscard]] Result<v1::SignedTrustList> sign_trust_list(const v1::TrustList &list,
							  std::string_view private_key);
[[nodiscard]] std::optional<v1::TrustList> verify_trust_list(const v1::SignedTrustList &wire,
							     std::string_view public_key);
// Whether `next` lacks a revocation of `before`. Only the control plane knows if an operator undid it.
[[nodiscard]] bool has_lost_revocations(const v1::TrustList &before, const v1::TrustList &next);

// Holds a data plane's current list, and the TLS keys that recent lists have named.
class TrustCache {
public:
	static constexpr std::size_t control_plane_limit_count = 16;
	static constexpr std::int64_t control_plane_memory_ms = 30 * 86'400'000LL; // after its last list

	explicit TrustCache(BundleCache cache) : cache_(std::move(cache)) {}

	void restore(std::string_view signing_key);
	void replace(v1::SignedTrustList wire, v1::TrustList verified);
	void clear(); // after a change of the signing key
	[[nodiscard]] bool is_newer_than(const v1::TrustList &other) const;
	[[nodiscard]] Result<> save(); // writes only after a change

	[[nodiscard]] bool is_control_plane(std::string_view tls_key) const;
	[[nodiscard]] const std::shared_ptr<const v1::TrustList> &list() const // null: none was received
	{
		return list_;
	}
	[[nodiscard]] const v1::SignedTrustList &wire() const
	{
		return wire_;
	}

private:
	BundleCache cache_;
	v1::SignedTrustList wire_;
	std::shared_ptr<const v1::TrustList> list_;
	// Each fingerprint has the end of the last list that named it. The newest is last.
	std::vector<std::pair<std::string, std::int64_t>> control_planes_;
	bool is_saved_ = true;
};

} // namespace neuwerk::distribution
