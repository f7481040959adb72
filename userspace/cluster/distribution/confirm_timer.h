// Keeps the deadline of an unconfirmed bundle, and the bundle to return to, in the cache of a data plane.
#pragma once

#include "cluster/distribution/bundle_cache.h"

namespace neuwerk::distribution {

class ConfirmTimer {
public:
	static constexpr std::uint32_t format = 1;
	static constexpr std::int64_t grace_ms = 3000; // for a confirmation or rollback that is on its way
	static constexpr std::int64_t clock_step_limit_ms = 60'000; // A larger step back ends the wait.

	void load(const BundleCache &cache);
	// Call it before an unconfirmed bundle is saved.
	[[nodiscard]] Result<> save(BundleCache &cache);

	// `previous` was active until now, and may be null.
	void start(const v1::Manifest &unconfirmed, const Bundle *previous, std::int64_t now_ms);
	[[nodiscard]] bool awaits(const Bundle *active) const;
	// Returns true if `active` must be rolled back.
	[[nodiscard]] bool expire_if_due(const Bundle *active, std::int64_t now_ms);
	[[nodiscard]] bool has_expired(const v1::Manifest &manifest) const;

	[[nodiscard]] const v1::BundleFallback &fallback() const
	{
		return fallback_;
	}

private:
	v1::BundleFallback fallback_;
	bool is_saved_ = true;
};

} // namespace neuwerk::distribution
