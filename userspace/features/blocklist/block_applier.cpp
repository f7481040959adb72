// Writes the block table after each change, and periodically while the log has a block.
#include "features/blocklist/block_applier.h"

namespace neuwerk::daemon {

namespace {

// Exemptions and the wall clock change without a notification.
constexpr Duration refresh_period = std::chrono::seconds(5);

} // namespace

BlockApplier::BlockApplier(EventLog &log, SetBlocks set_blocks, Exemptions exemptions, Widen widen)
    : log_(log), set_blocks_(std::move(set_blocks)), exemptions_(std::move(exemptions)),
      widen_(std::move(widen))
{
	log.add_kind(block_kind, this);
}

void BlockApplier::refresh()
{
	is_changed_ = true;
	(void)enforce(); // The log repeats a failed attempt, and reports it.
}

Result<> BlockApplier::enforce()
{
	const std::scoped_lock lock(mutex_);
	const Instant now = std::chrono::steady_clock::now();
	const std::int64_t now_ms = log_.now_ms();
	if (!is_changed_.exchange(false) && (!needs_refresh_ || now < refresh_due_))
		return {};
	auto blocks = log_.read([&](const Restrictions &all) {
		needs_refresh_ =
			all.count(topic::block) != 0; // A clock correction can revive an expired block.
		return all.all_active(topic::block, now_ms);
	});
	const auto exemptions = blocks.empty() ? std::vector<Exemption>() : exemptions_();
	if (const auto written = set_blocks_(block_table(widen_(std::move(blocks)), exemptions, now_ms));
	    !written) {
		is_changed_ = true;
		return fail(written.error().kind, "blocks are not enforced: " + written.error().what);
	}
	refresh_due_ = now + refresh_period;
	return {};
}

} // namespace neuwerk::daemon
