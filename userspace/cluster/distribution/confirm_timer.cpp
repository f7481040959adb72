// Converts the control plane's deadline to this node's clock, which may be wrong.
#include "cluster/distribution/confirm_timer.h"

namespace neuwerk::distribution {

namespace {

constexpr std::string_view fallback_file = "fallback";

} // namespace

void ConfirmTimer::load(const BundleCache &cache)
{
	if (!fallback_.ParseFromString(cache.read_file(fallback_file)) || fallback_.format() != format)
		fallback_.Clear();
}

Result<> ConfirmTimer::save(BundleCache &cache)
{
	if (is_saved_)
		return {};
	return cache.write_file(fallback_file, fallback_.SerializeAsString()).transform([this] {
		is_saved_ = true;
	});
}

void ConfirmTimer::start(const v1::Manifest &unconfirmed, const Bundle *previous, std::int64_t now_ms)
{
	// The confirmation of `previous` may have been overtaken by this bundle.
	if (!previous)
		fallback_.clear_bundle();
	else if (!awaits(previous) ||
		 previous->manifest.release().version() == unconfirmed.confirmed_version())
		*fallback_.mutable_bundle() = previous->wire;
	const std::int64_t from_ms = unconfirmed.release().created_ms(),
			   until_ms = unconfirmed.confirm_by_ms();
	const bool is_plausible = from_ms <= now_ms && now_ms < until_ms;
	fallback_.set_format(format);
	*fallback_.mutable_unconfirmed() = unconfirmed.release();
	fallback_.set_adopted_ms(now_ms);
	fallback_.set_deadline_ms((is_plausible ? until_ms : now_ms + until_ms - from_ms) + grace_ms);
	fallback_.set_has_expired(false);
	is_saved_ = false;
}

bool ConfirmTimer::awaits(const Bundle *active) const
{
	return active && active->manifest.confirm_by_ms() != 0 &&
	       order(active->manifest.release(), fallback_.unconfirmed()) <= 0 &&
	       active->wire.manifest() != fallback_.bundle().manifest();
}

bool ConfirmTimer::expire_if_due(const Bundle *active, std::int64_t now_ms)
{
	if (!awaits(active))
		return false;
	if (now_ms >= fallback_.deadline_ms() || now_ms < fallback_.adopted_ms() - clock_step_limit_ms) {
		fallback_.set_has_expired(true);
		is_saved_ = false;
	}
	return fallback_.has_expired();
}

bool ConfirmTimer::has_expired(const v1::Manifest &manifest) const
{
	return fallback_.has_expired() && manifest.confirm_by_ms() != 0 &&
	       order(manifest.release(), fallback_.unconfirmed()) <= 0;
}

} // namespace neuwerk::distribution
