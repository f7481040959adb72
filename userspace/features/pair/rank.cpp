// Gives each class of node a band of priorities, within which faults and the node number decide.
#include "features/pair/rank.h"

#include <algorithm>

namespace neuwerk::daemon {

namespace {

using namespace std::chrono_literals;

constexpr Duration link_fault_delay = 300ms, probed_fault_delay = 1500ms;
constexpr Duration active_recovery_delay = 1s, standby_recovery_delay = 2500ms;
constexpr Duration in_sync_delay = 1s;  // before node 1 takes the addresses back
constexpr Duration serving_delay = 2s;  // An isolated node that is reconnected meets its peer sooner.
constexpr Duration silent_lag = 300ms;  // more than the heartbeat of flow sharing
constexpr Duration silence_notice = 1s; // VRRP may notice a silent peer before the lag shows it.

constexpr unsigned tie_count = 3;
constexpr unsigned exact_fault_limit = 20, faults_per_further_level = 8;

struct Band {
	unsigned lowest, level_count;
};
// The configuration of releases up to 9c8df257 gives a healthy node 100 or more, and any other 90 or less.
constexpr Band unable{2, 4}, stateless{14, 4}, in_maintenance{86, 4}, normal{100, 43}, ahead{229, 1},
	leading{232, 3}, just_changed{241, 4};
static_assert(leading.lowest - Rank::without_daemon_weight <= in_maintenance.lowest);
static_assert(just_changed.lowest + tie_count * just_changed.level_count <= Rank::limit);

} // namespace

void Rank::Delayed::follow(unsigned measured, Duration increase_delay, Duration decrease_delay, Instant now)
{
	const int wanted = measured == value ? 0 : measured > value ? 1 : -1;
	if (wanted != direction)
		since = now;
	direction = wanted;
	if (now - since < (wanted > 0 ? increase_delay : decrease_delay))
		return;
	value = measured;
	direction = 0;
}

void Rank::update(const Inputs &inputs, Instant now)
{
	const bool is_active = inputs.is_active;
	const Duration recovery_delay = is_active ? active_recovery_delay : standby_recovery_delay;
	link_faults_.follow(inputs.link_faults, is_active ? link_fault_delay : 0s, recovery_delay, now);
	probed_faults_.follow(inputs.probed_faults, is_active ? probed_fault_delay : 0s, recovery_delay, now);
	is_in_sync_.follow(inputs.is_in_sync ? 1 : 0, in_sync_delay, 0s, now);
	const bool is_serving = is_active && inputs.link_faults + inputs.probed_faults < cannot_serve;
	is_serving_.follow(is_serving ? 1 : 0, serving_delay, 0s, now);

	// The peer has served while the link was down.
	if (!is_active && inputs.link_faults < last_link_faults_)
		state_until_ = {};
	last_link_faults_ = inputs.link_faults;
	if (inputs.is_in_sync || is_serving_.value != 0 || (is_serving && now < state_until_))
		state_until_ = now + state_lifetime;
	has_state_ = now < state_until_;
	follow_flow_lead(inputs, now);
	priority_ = priority_of(inputs);
}

void Rank::follow_flow_lead(const Inputs &inputs, Instant now)
{
	if (!inputs.is_active) {
		standby_at_ = now;
		started_as_standby_ = inputs.started_count;
	} else if (inputs.lag < silent_lag && now - standby_at_ >= silence_notice) {
		started_as_standby_.reset();
	}
	is_ahead_ = started_as_standby_ && inputs.started_count != *started_as_standby_ &&
		    inputs.lag >= silent_lag && !inputs.is_in_maintenance;
}

unsigned Rank::priority_of(const Inputs &inputs) const
{
	const Band band = !can_serve()                              ? unable
			  : inputs.lead == PolicyLead::just_changed ? just_changed
			  : inputs.lead == PolicyLead::newer        ? leading
			  : is_ahead_                               ? ahead
			  : !has_state_                             ? stateless
			  : inputs.is_in_maintenance                ? in_maintenance
								    : normal;
	unsigned faults = (link_faults_.value + probed_faults_.value) % cannot_serve;
	if (faults > exact_fault_limit)
		faults = exact_fault_limit + (faults - exact_fault_limit) / faults_per_further_level;
	const unsigned level = band.level_count - 1 - std::min(faults, band.level_count - 1);
	// The two nodes never have the same value, because keepalived would break a tie on each network
	// separately.
	const unsigned tie = !inputs.is_first ? 1 : inputs.is_active || is_in_sync_.value != 0 ? 2 : 0;
	return band.lowest + tie_count * level + tie;
}

} // namespace neuwerk::daemon
