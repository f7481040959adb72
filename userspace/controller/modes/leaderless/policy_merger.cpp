// Discards a prepared merge if the revisions have changed in the meantime.
#include "controller/modes/leaderless/policy_merger.h"

#include "base/log.h"

namespace neuwerk::daemon {

void PolicyMerger::start()
{
	attempt_count_++;
	retry_due_ = clock_.now() + retry_delay;
	if (auto divergence = versions_.divergence())
		work_ = std::async(std::launch::async, prepare_, std::move(*divergence));
	else
		outcome_ = std::unexpected(divergence.error());
}

void PolicyMerger::poll(const std::function<bool()> &may_write)
{
	if (work_.valid() && work_.wait_for(Duration::zero()) != std::future_status::ready)
		return;
	if (work_.valid())
		outcome_ = work_.get();
	if (auto now = leaderless::diverged_versions(versions_.replica()); now != diverged_) {
		diverged_ = std::move(now);
		outcome_.reset();
		attempt_count_ = 0;
		diverged_since_ = clock_.now();
	}
	if (diverged_.empty())
		return;
	if (!outcome_)
		return start();
	if (!*outcome_) {
		if (outcome_->error().kind == ErrorKind::unavailable &&
		    attempt_count_ < attempt_limit_count && clock_.now() >= retry_due_)
			start();
		return;
	}
	if (!may_write())
		return;
	if (const auto written = versions_.write_merge(std::move(**outcome_)); !written) {
		outcome_ = std::unexpected(written.error());
		return;
	}
	diverged_.clear();
	log::info("records: merged concurrent revisions of the policy; see `neuwerkctl policy history`");
}

bool PolicyMerger::holds_enforcement() const
{
	return !diverged_.empty() && (!outcome_ || *outcome_) && clock_.now() - diverged_since_ < hold_limit;
}

void PolicyMerger::finish() const
{
	if (work_.valid())
		work_.wait();
}

std::string PolicyMerger::obstacle() const
{
	const bool is_known =
		outcome_ && !*outcome_ && diverged_ == leaderless::diverged_versions(versions_.replica());
	return is_known ? outcome_->error().what : "";
}

} // namespace neuwerk::daemon
