// Applies the rules of the header with their delays.
#include "features/pair/address_guard.h"

namespace neuwerk::daemon {

namespace {

using namespace std::chrono_literals;
using Action = AddressGuard::Action;

constexpr Duration add_delay = 300ms, remove_delay = 500ms, first_claim_delay = 1500ms,
		   second_claim_delay = 3s;
constexpr Duration reported_remove_delay = 4s; // The peer's report outlasts the peer by 3 s.

Action wanted_action(const AddressGuard::Inputs &inputs)
{
	if (inputs.is_master)
		return inputs.lacks_any && !inputs.hears_master ? Action::add : Action::none;
	if (inputs.has_any && (inputs.hears_master || (inputs.is_peer_active && inputs.yields_to_peer)))
		return Action::remove;
	if (inputs.has_any && inputs.hears_stranger && inputs.resigns)
		return Action::remove;
	if (inputs.hears_master || inputs.is_peer_active)
		return Action::none;
	if (inputs.has_any)
		return inputs.lacks_any ? Action::add : Action::none;
	return inputs.may_take_over ? Action::claim : Action::none;
}

Duration delay_of(Action action, const AddressGuard::Inputs &inputs)
{
	if (inputs.hears_stranger &&
	    (action == Action::claim || (action == Action::remove && inputs.resigns)))
		return action == Action::claim && inputs.yields_to_peer ? first_claim_delay : Duration();
	if (action == Action::claim)
		return inputs.yields_to_peer ? second_claim_delay : first_claim_delay;
	if (action == Action::remove)
		return inputs.hears_master ? remove_delay : reported_remove_delay;
	return add_delay;
}

} // namespace

Action AddressGuard::update(const Inputs &inputs, Instant now)
{
	const Action wanted = wanted_action(inputs);
	if (wanted != wanted_)
		since_ = now;
	wanted_ = wanted;
	return now - since_ >= delay_of(wanted, inputs) ? wanted : Action::none;
}

bool Resignation::update(const Inputs &inputs, Instant now)
{
	const bool is_due =
		inputs.is_peer_better && !inputs.is_peer_active && (inputs.is_active || is_resigned_);
	if (!is_due || now < paused_until_) {
		since_ = now;
		is_resigned_ &= inputs.is_peer_better && inputs.is_peer_active;
	} else if (now - since_ >= delay + timeout) {
		paused_until_ = now + retry_pause;
		is_resigned_ = false;
	} else if (now - since_ >= delay && inputs.report_age < delay) {
		is_resigned_ = true;
	}
	return is_resigned_;
}

} // namespace neuwerk::daemon
