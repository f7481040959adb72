// Schedules a check of all flows, ahead of their timers, after the SNAT address or a route has changed.
//
// An address change starts a sweep at once. Routes may change constantly, as with BGP, so a pause after each
// sweep for routes keeps sweeping below a tenth of the time.
#pragma once

#include "abi/config.h"

#include <array>
#include <cstdint>
#include <optional>

namespace neuwerk::dataplane {

class Sweep {
public:
	static constexpr std::uint32_t lines_per_step = 256;

	Sweep(const nw_config &config, std::uint32_t line_count);

	struct Lines { // begin <= index < end
		std::uint32_t begin = 0;
		std::uint32_t end = 0;
	};
	// Returns the entries to check in this round. The range is empty if nothing has changed.
	[[nodiscard]] Lines step(std::uint32_t route_epoch, std::uint64_t now_ns);
	void grow(std::uint32_t line_count)
	{
		next_ = is_running() ? next_ : line_count;
		entry_count_ = line_count;
	}
	[[nodiscard]] bool is_running() const
	{
		return next_ != entry_count_;
	}

	// Returns the external address that this index had before its last change.
	[[nodiscard]] __be32 former_address_be(std::uint8_t external) const
	{
		return former_be_[external % NW_EXTERNAL_LIMIT];
	}

private:
	std::array<__be32, NW_EXTERNAL_LIMIT> former_be_{};
	const nw_config &config_;
	std::uint32_t entry_count_;
	std::uint32_t next_; // equals entry_count_ when the sweep has ended
	std::array<nw_address, NW_EXTERNAL_LIMIT> external_;
	std::optional<std::uint32_t> route_epoch_; // empty before the first step
	std::uint64_t begun_ns_ = 0;
	std::uint64_t rest_until_ns_ = 0;
};

} // namespace neuwerk::dataplane
