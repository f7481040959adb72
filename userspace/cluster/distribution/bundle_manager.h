// Manages a data plane's active bundle. Bundles from the network and from the cache both pass through it.
//
//   signature ─► not older ─► not expired ─► digests ─► enforce ─► cache
#pragma once

#include "cluster/distribution/confirm_timer.h"

#include <functional>
#include <memory>
#include <optional>
#include <string>

namespace neuwerk::distribution {

// Must be atomic: after an error, the previous policy is still active.
// A manifest without a release selects the boot policy.
using Enforce = std::function<Result<>(const v1::Manifest &, const Content &)>;

class BundleManager {
public:
	// An empty `signing_key` selects the key that is pinned in the cache, now or later.
	BundleManager(BundleCache cache, std::string signing_key)
	    : cache_(std::move(cache)), configured_key_(std::move(signing_key)), key_(configured_key_)
	{
	}

	// Enforces the newest valid bundle in the cache, however old it is.
	void restore(const Enforce &enforce, std::int64_t now_ms);
	// Returns to the previous policy if the active bundle was not confirmed in time, and reports that
	// bundle.
	[[nodiscard]] std::optional<v1::BundleRefusal> roll_back_unconfirmed(const Enforce &enforce,
									     std::int64_t now_ms);
	[[nodiscard]] bool awaits_confirmation() const
	{
		return timer_.awaits(active_.get());
	}
	// `new_key`, unless it is empty, verifies the bundle and then replaces the pinned key. It never
	// replaces a configured key. Otherwise the key is the one to which `changes` lead.
	[[nodiscard]] Checked<> adopt(v1::SignedBundle wire, const std::string &new_key, std::int64_t now_ms,
				      const Enforce &enforce, const v1::KeyChanges &changes = {});
	void direct(const v1::Directives &directives);
	// Writes unsaved changes to the cache. A full disk does not prevent a policy from being enforced.
	void save(std::int64_t now_ms);

	[[nodiscard]] const std::shared_ptr<const Bundle> &active_bundle() const
	{
		return active_;
	}
	// Returns the bundle that the active one replaces in a staged roll-out, if this node has it.
	[[nodiscard]] const std::shared_ptr<const Bundle> &stable() const
	{
		return stable_;
	}
	[[nodiscard]] const std::string &key() const
	{
		return key_;
	}
	[[nodiscard]] bool is_key_configured() const
	{
		return !configured_key_.empty();
	}
	[[nodiscard]] const v1::KeyChanges &key_changes() const // that lead to key()
	{
		return key_changes_;
	}
	// After a key change, the cached bundle stays active until one with the new signature arrives.
	[[nodiscard]] bool has_former_signature() const
	{
		return has_former_signature_;
	}
	[[nodiscard]] BundleCache &cache()
	{
		return cache_;
	}
	[[nodiscard]] const v1::Directives &directives() const
	{
		return directives_;
	}
	// Returns an empty string if the cache has no error.
	[[nodiscard]] const std::string &cache_error() const
	{
		return write_error_.empty() ? read_error_ : write_error_;
	}

private:
	[[nodiscard]] Checked<> restore_one(const v1::SignedBundle &wire, const Enforce &enforce);
	[[nodiscard]] std::shared_ptr<const Bundle> find_bundle(std::uint64_t hash) const;
	[[nodiscard]] Checked<> check_age(const v1::Manifest &manifest, std::int64_t now_ms) const;
	[[nodiscard]] Checked<> activate(Bundle bundle, const Enforce &enforce);
	void keep_key_changes(const v1::KeyChanges &changes);

	BundleCache cache_;
	ConfirmTimer timer_;
	std::string configured_key_, key_;
	v1::KeyChanges key_changes_;
	bool has_former_signature_ = false;
	v1::Release floor_; // the newest release that was ever active, according to the cache
	std::shared_ptr<const Bundle> active_, saved_, stable_;
	v1::Directives directives_;
	bool are_directives_saved_ = true;
	std::string read_error_, write_error_;
};

} // namespace neuwerk::distribution
