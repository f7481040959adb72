// Keeps the last common policy in a file of one line: the format, a space, and the policy's identity.
#include "features/pair/policy_lead.h"

#include "base/log.h"
#include "base/text.h"

namespace neuwerk::daemon {

namespace {

constexpr std::string_view format_prefix = "1 ";

} // namespace

void PolicyLeadTracker::load()
{
	if (const auto saved = files_.read(path_); saved && saved->starts_with(format_prefix))
		common_ = saved->substr(format_prefix.size(), saved->find('\n') - format_prefix.size());
}

PolicyLead PolicyLeadTracker::update(const Inputs &inputs, Instant now)
{
	if (inputs.own.empty())
		return PolicyLead::none;
	if (inputs.own != own_) {
		if (!own_.empty())
			changed_until_ = now + change_lifetime;
		if (own_.empty() || own_ == common_)
			ahead_since_ = now;
		own_ = inputs.own;
	}
	if (inputs.peer && (inputs.peer->empty() || *inputs.peer == own_) && common_ != own_) {
		common_ = own_;
		if (const auto saved = write_whole(files_, path_, text(format_prefix, common_, '\n')); !saved)
			log::warning("pair: " + saved.error().what);
	}
	// A machine that has never been in the pair is not ahead, whatever its policy is.
	if (common_.empty() || common_ == own_ ||
	    (inputs.is_peer_up && now - ahead_since_ < replication_timeout))
		return PolicyLead::none;
	return now < changed_until_ ? PolicyLead::just_changed : PolicyLead::newer;
}

} // namespace neuwerk::daemon
