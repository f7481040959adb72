// Starts sweeps over the flow table, and tracks their progress.
#include "dataplane/flows/sweep.h"

#include <algorithm>
#include <cstring>

namespace neuwerk::dataplane {

Sweep::Sweep(const nw_config &config, std::uint32_t line_count)
    : config_(config), entry_count_(line_count), next_(line_count)
{
	std::copy(std::begin(config.external), std::end(config.external), external_.begin());
}

Sweep::Lines Sweep::step(std::uint32_t route_epoch, std::uint64_t now_ns)
{
	const bool has_moved = std::memcmp(external_.data(), config_.external, sizeof(config_.external)) != 0;
	const bool has_routes = route_epoch_.value_or(route_epoch) != route_epoch && !is_running() &&
				now_ns >= rest_until_ns_;
	if (has_moved || has_routes) {
		for (std::size_t i = 0; i < external_.size(); i++)
			if (external_[i].word_be[3] != config_.external[i].word_be[3])
				former_be_[i] = external_[i].word_be[3];
		std::copy(std::begin(config_.external), std::end(config_.external), external_.begin());
		begun_ns_ = now_ns;
		next_ = 0;
	}
	if (has_moved || has_routes || !route_epoch_)
		route_epoch_ = route_epoch;
	if (!is_running())
		return {};
	const Lines lines{next_, std::min(next_ + lines_per_step, entry_count_)};
	next_ = lines.end;
	if (!is_running())
		rest_until_ns_ = now_ns + 9 * (now_ns - begun_ns_);
	return lines;
}

} // namespace neuwerk::dataplane
