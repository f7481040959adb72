// Filters the stored secrets by the injection rules of some revisions.
#include "controller/modes/distribution/named_secrets.h"

namespace neuwerk::daemon {

void NamedSecrets::set_stored(const v1::InjectedSecrets &secrets)
{
	const std::scoped_lock lock(mutex_);
	stored_ = secrets;
	offer();
}

Result<> NamedSecrets::set_revisions(const std::vector<std::uint64_t> &revisions, Instant now)
{
	if (revisions == revisions_)
		return {};
	std::set<std::string> names;
	for (const std::uint64_t revision : revisions)
		names.merge(NW_TRY(records_.secrets_named_in(revision)));
	revisions_ = revisions;
	if (std::exchange(needed_, names) != names)
		withdrawal_due_ = now + withdrawal_delay;
	const std::scoped_lock lock(mutex_);
	if (named_)
		names.merge(*named_);
	named_ = std::move(names);
	offer();
	return {};
}

void NamedSecrets::tick(Instant now)
{
	if (now < withdrawal_due_)
		return;
	withdrawal_due_ = Instant::max();
	const std::scoped_lock lock(mutex_);
	named_ = needed_;
	offer();
}

void NamedSecrets::offer()
{
	if (!stored_ || !named_)
		return;
	v1::InjectedSecrets offered;
	for (const v1::InjectedSecret &secret : stored_->secrets())
		if (named_->contains(secret.name()))
			*offered.add_secrets() = secret;
	distributor_.offer_secrets(offered);
}

} // namespace neuwerk::daemon
