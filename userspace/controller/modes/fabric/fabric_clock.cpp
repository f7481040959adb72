// Keeps the latest clock samples, and chooses their median.
#include "controller/modes/fabric/fabric_clock.h"

#include "controller/modes/fabric/restrictions.h"

#include <algorithm>

namespace neuwerk::daemon {

FabricClock::FabricClock(std::function<std::int64_t()> wall_ms, std::function<Instant()> steady_now)
    : wall_ms_(std::move(wall_ms)), steady_now_(std::move(steady_now))
{
	own_.set_wall_ms(wall_ms_() - steady_ms());
	own_.set_steady_ms(-steady_ms());
}

std::int64_t FabricClock::steady_ms() const
{
	return steady_now_().time_since_epoch() / std::chrono::milliseconds(1);
}

FabricClock::Sample FabricClock::own_sample(std::int64_t wall_at_zero_ms) const
{
	Sample own{0, own_};
	own.reading.set_wall_ms(wall_at_zero_ms);
	if (std::abs(wall_at_zero_ms - own_.wall_ms()) > tolerance_ms)
		own.reading.set_steady_ms(-steady_ms());
	return own;
}

const FabricClock::Sample &FabricClock::preferred(const Sample &earlier, const Sample &later)
{
	const auto rank = [&](const Sample &sample, std::int64_t advantage_ms) {
		const Reading &clock = sample.reading;
		return std::tuple(clock.is_synchronised(), !clock.is_overruled(),
				  clock.is_plausible() && (&sample == &earlier || sample.can_follow),
				  clock.steady_ms() + advantage_ms);
	};
	return rank(later, 0) > rank(earlier, tolerance_ms) ? later : earlier;
}

FabricClock::Time FabricClock::time() const
{
	const std::lock_guard lock(mutex_);
	const std::int64_t wall_ms = wall_ms_(), own_ms = wall_ms - steady_ms();
	const auto count_near = [&](std::int64_t ms) {
		return static_cast<std::size_t>(std::ranges::count_if(samples_, [&](const Sample &sample) {
			return std::abs(sample.reading.wall_ms() - ms) <= tolerance_ms;
		}));
	};
	Time time{wall_ms};
	if (2 * count_near(own_ms) < samples_.size()) {
		std::vector<Sample> all(samples_.begin(), samples_.end());
		all.push_back(own_sample(own_ms));
		std::ranges::sort(all, {}, [](const Sample &sample) { return sample.reading.wall_ms(); });
		const std::int64_t median_ms =
			preferred(all[(all.size() - 1) / 2], all[all.size() / 2]).reading.wall_ms();
		time.correction_ms = std::abs(median_ms - own_ms) > tolerance_ms ? median_ms - own_ms : 0;
		time.now_ms += time.correction_ms;
		time.has_majority = 2 * count_near(median_ms) > all.size();
	}
	own_.set_is_overruled(time.correction_ms != 0);
	return time;
}

FabricClock::Reading FabricClock::reading() const
{
	(void)time(); // updates is_overruled
	const std::lock_guard lock(mutex_);
	Reading own = own_sample(wall_ms_() - steady_ms()).reading;
	own.set_wall_ms(wall_ms_());
	own.set_steady_ms(own.steady_ms() + steady_ms());
	return own;
}

std::optional<std::int64_t> FabricClock::lead_ms_of(fabric::NodeId node) const
{
	const std::lock_guard lock(mutex_);
	const auto found = std::ranges::find(samples_, node, &Sample::node);
	if (found == samples_.end())
		return std::nullopt;
	return found->reading.wall_ms() + steady_ms() - wall_ms_();
}

void FabricClock::add_sample(fabric::NodeId node, const Reading &reading, bool trusts_this_node)
{
	constexpr std::int64_t latest_ms = std::int64_t{1} << 46; // It fits the stamp of an event.
	Sample sample{node, reading, trusts_this_node};
	sample.reading.set_wall_ms(std::clamp<std::int64_t>(reading.wall_ms(), 0, latest_ms) - steady_ms());
	sample.reading.set_steady_ms(std::clamp<std::int64_t>(reading.steady_ms(), 0, latest_ms) -
				     steady_ms());
	const std::lock_guard lock(mutex_);
	std::erase_if(samples_, [&](const Sample &each) { return each.node == node; });
	samples_.push_back(std::move(sample));
	if (samples_.size() > sample_limit_count)
		samples_.pop_front();
}

bool FabricClock::update(const std::set<fabric::NodeId> &up, bool is_synchronised,
			 std::int64_t newest_restriction_ms)
{
	const std::lock_guard lock(mutex_);
	const std::int64_t own_ms = wall_ms_() - steady_ms(), age_ms = wall_ms_() - newest_restriction_ms;
	const bool was_set = std::abs(own_ms - own_.wall_ms()) > tolerance_ms;
	own_ = own_sample(own_ms).reading;
	own_.set_is_synchronised(is_synchronised);
	own_.set_is_plausible(age_ms >= -tolerance_ms && age_ms <= retention_ms);
	std::erase_if(samples_, [&](const Sample &sample) {
		return !up.contains(sample.node) && (!up.empty() || was_set || !sample.can_follow);
	});
	return was_set;
}

} // namespace neuwerk::daemon
