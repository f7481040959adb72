// Keeps the dataplane's block table equal to the active blocks of the event log.
#pragma once

#include "features/blocklist/block_table.h"
#include "controller/modes/fabric/event_log.h"

#include <atomic>

namespace neuwerk::daemon {

class BlockApplier final : RestrictionApplier {
public:
	using SetBlocks = std::function<Result<>(std::span<const dataplane::Block>)>;
	using Exemptions = std::function<std::vector<Exemption>()>;
	using Widen = std::function<std::vector<Restriction>(std::vector<Restriction>)>;

	BlockApplier(EventLog &log, SetBlocks set_blocks, Exemptions exemptions,
		     Widen widen = std::identity());

	// Writes the table again, because `widen` has another result. Any thread may call it.
	void refresh();

private:
	void on_change(const Restriction &) override
	{
		is_changed_ = true;
	}
	// An empty table is written too, because an operator cannot lift a block that only XDP has.
	void on_loaded() override
	{
		is_changed_ = true;
	}
	[[nodiscard]] bool has_work() const override
	{
		return is_changed_ || needs_refresh_;
	}
	[[nodiscard]] Result<> enforce() override;

	const EventLog &log_;
	const SetBlocks set_blocks_;
	const Exemptions exemptions_;
	const Widen widen_;
	std::mutex mutex_; // for enforce()
	std::atomic<bool> is_changed_ = false, needs_refresh_ = false;
	Instant refresh_due_{};
};

} // namespace neuwerk::daemon
