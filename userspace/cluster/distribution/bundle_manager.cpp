// Decides which bundles a data plane accepts.
#include "cluster/distribution/bundle_manager.h"

#include "base/text.h"
#include "base/timestamps.h"
#include "cluster/distribution/key_changes.h"

namespace neuwerk::distribution {

namespace {

constexpr std::string_view key_changes_file = "key_changes";

std::unexpected<v1::BundleRefusal> not_confirmed(const v1::Release &release)
{
	auto refused = refusal(code::not_loadable,
			       text("revision ", release.version(), " was not confirmed in time"));
	*refused.error().mutable_release() = release;
	return refused;
}

} // namespace

void BundleManager::restore(const Enforce &enforce, std::int64_t now_ms)
{
	const auto note = [&](const std::string &error) {
		if (read_error_.empty())
			read_error_ = error;
	};
	directives_ = cache_.directives();
	timer_.load(cache_);
	if (!key_changes_.ParseFromString(cache_.read_file(key_changes_file)))
		key_changes_.Clear();
	if (is_key_configured())
		key_ = follow_key_changes(configured_key_, key_changes_);
	else
		key_ = cache_.signing_key()
			       .or_else([&](const Error &error) -> Result<std::string> {
				       note(error.what);
				       return "";
			       })
			       .value();
	for (int age = 0; age <= BundleCache::history_count && !active_; age++) {
		auto wire = cache_.load(age);
		if (const auto cached = verify_bundle(wire.value_or(v1::SignedBundle()), key_);
		    cached && timer_.expire_if_due(&*cached, now_ms)) {
			if (!timer_.fallback().has_bundle())
				break;
			wire = timer_.fallback().bundle();
		}
		if (!wire) {
			if (wire.error().kind != ErrorKind::not_found)
				note(text(cache_.path_of(age), " was not loaded: ", wire.error().what));
		} else if (const auto restored = restore_one(*wire, enforce); !restored) {
			note(text(cache_.path_of(age), " was not loaded: ", describe(restored.error())));
		} else if (age != 0) {
			note(text(cache_.path_of(0), " was not loaded: its manifest is missing"));
		}
	}
	if (has_former_signature_)
		note("the cached policy is signed by a former key; it stays active until a parent sends "
		     "another");
	saved_ = active_;
}

std::optional<v1::BundleRefusal> BundleManager::roll_back_unconfirmed(const Enforce &enforce,
								      std::int64_t now_ms)
{
	if (!timer_.expire_if_due(active_.get(), now_ms))
		return {};
	v1::BundleRefusal refused = not_confirmed(active_->manifest.release()).error();
	if (!timer_.fallback().has_bundle()) {
		if (enforce({}, {}))
			active_ = stable_ = nullptr;
	} else if (const auto restored = restore_one(timer_.fallback().bundle(), enforce); !restored) {
		*refused.mutable_detail() +=
			", and the previous policy is not back yet: " + describe(restored.error());
	}
	return refused;
}

std::shared_ptr<const Bundle> BundleManager::find_bundle(std::uint64_t hash) const
{
	for (const auto &held : {active_, stable_})
		if (held && held->manifest.release().hash() == hash)
			return held;
	for (int age = 1; age <= BundleCache::history_count; age++)
		if (auto bundle = verify_bundle(cache_.load(age).value_or(v1::SignedBundle()), key_);
		    bundle && bundle->manifest.release().hash() == hash)
			return std::make_shared<const Bundle>(std::move(*bundle));
	return nullptr;
}

Checked<> BundleManager::restore_one(const v1::SignedBundle &wire, const Enforce &enforce)
{
	auto bundle = verify_bundle(wire, key_);
	const bool is_former = !bundle;
	if (is_former)
		for (const std::string &key :
		     {cache_.signing_key().value_or(""), cache_.previous_signing_key()})
			if (auto verified = verify_bundle(wire, key))
				bundle = std::move(verified);
	if (!bundle)
		return std::unexpected(bundle.error());
	if (!is_former && order(bundle->manifest.release(), floor_) > 0)
		floor_ = bundle->manifest.release();
	if (!bundle->wire.compiled().empty() && !unpack_bundle(*bundle))
		bundle->wire.clear_compiled(); // the document is enough
	return activate(std::move(*bundle), enforce).transform([&] { has_former_signature_ = is_former; });
}

Checked<> BundleManager::check_age(const v1::Manifest &manifest, std::int64_t now_ms) const
{
	const v1::Release &release = manifest.release();
	if (order(release, floor_) < 0)
		return refusal(code::version_rollback,
			       text("version ", release.version(), " of epoch ", release.epoch(),
				    " is older than version ", floor_.version(), " of epoch ", floor_.epoch(),
				    ": a replay, or the control plane was set back"));
	if (timer_.has_expired(manifest))
		return not_confirmed(release);
	if (now_ms > manifest.valid_until_ms())
		return refusal(code::expired,
			       text("it was valid until ", format_time(manifest.valid_until_ms()),
				    " and the clock here says ", format_time(now_ms)));
	return {};
}

Checked<> BundleManager::activate(Bundle bundle, const Enforce &enforce)
{
	const auto content = NW_TRY(unpack_bundle(bundle));
	const v1::Release &release = bundle.manifest.release();
	const bool is_renewal = active_ && order(release, active_->manifest.release()) == 0 &&
				release.hash() == active_->manifest.release().hash();
	if (!is_renewal)
		if (const auto enforced = enforce(bundle.manifest, content); !enforced)
			return refusal(code::not_loadable, enforced.error().what);
	stable_ = bundle.manifest.stable_hash() != 0 ? find_bundle(bundle.manifest.stable_hash()) : nullptr;
	active_ = std::make_shared<const Bundle>(std::move(bundle));
	return {};
}

Checked<> BundleManager::adopt(v1::SignedBundle wire, const std::string &new_key, std::int64_t now_ms,
			       const Enforce &enforce, const v1::KeyChanges &changes)
{
	const std::string key =
		new_key.empty() || is_key_configured() ? follow_key_changes(key_, changes) : new_key;
	auto bundle = NW_TRY(verify_bundle(std::move(wire), key));
	if (bundle.wire.document().empty() && active_) {
		bundle.wire.set_document(active_->wire.document());
		if (bundle.manifest.compiled().sha256() == active_->manifest.compiled().sha256())
			bundle.wire.set_compiled(active_->wire.compiled());
	}
	const v1::Release release = bundle.manifest.release();
	const auto previous = active_;
	const bool is_unconfirmed = bundle.manifest.confirm_by_ms() != 0;
	const bool is_known =
		previous && !has_former_signature_ && order(release, previous->manifest.release()) == 0;
	if (is_unconfirmed && is_known && !awaits_confirmation())
		return {}; // A replay must not undo a confirmation.
	auto adopted = check_age(bundle.manifest, now_ms);
	if (adopted)
		adopted = activate(std::move(bundle), enforce);
	if (!adopted) {
		*adopted.error().mutable_release() = release;
		return adopted;
	}
	if (is_unconfirmed && !is_known)
		timer_.start(active_->manifest, previous.get(), now_ms);
	key_ = key;
	keep_key_changes(changes);
	has_former_signature_ = false;
	floor_ = release;
	return {};
}

// A parent must not make the node return to its configured key at the next start. If it withholds the earlier
// changes, the node extends those that it has.
void BundleManager::keep_key_changes(const v1::KeyChanges &changes)
{
	if (!is_key_configured() || follow_key_changes(configured_key_, changes) == key_) {
		key_changes_ = changes;
	} else if (const std::string reached = follow_key_changes(configured_key_, key_changes_);
		   reached != key_) {
		key_changes_ = valid_key_changes(configured_key_, key_changes_);
		key_changes_.MergeFrom(valid_key_changes(reached, changes));
	}
}

void BundleManager::direct(const v1::Directives &directives)
{
	are_directives_saved_ &= directives.SerializeAsString() == directives_.SerializeAsString();
	directives_ = directives;
}

void BundleManager::save(std::int64_t now_ms)
{
	Result<> written = timer_.save(cache_);
	if (written && active_ && saved_ != active_) {
		if (const std::string changes = key_changes_.SerializeAsString();
		    changes != cache_.read_file(key_changes_file))
			written = cache_.write_file(key_changes_file, changes);
		written = written.and_then([this] { return cache_.pin_signing_key(key_); }).and_then([&] {
			return cache_.save(*active_, saved_.get(), now_ms);
		});
		if (written) {
			saved_ = active_;
			read_error_.clear();
		}
	}
	if (written && !are_directives_saved_) {
		written = cache_.save_directives(directives_);
		are_directives_saved_ = written.has_value();
	}
	write_error_ = written ? "" : "the cache is out of date: " + written.error().what;
}

} // namespace neuwerk::distribution
