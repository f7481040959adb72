// Reconciles the data ports once.
#include "daemon/ports/port_reconciler.h"

#include "base/log.h"
#include "base/text.h"

#include <algorithm>
#include <utility>

namespace neuwerk::daemon {

bool PortReconciler::tick()
{
	bool is_due = !fault_.empty() || ++idle_periods_ >= idle_period_count ||
		      std::ranges::any_of(announcements_left_, [](int count) { return count != 0; });
	if (!is_due && deps_.enforcer.ports_state().is_generic) // Netlink reports each change of a tc filter.
		return false;
	const dataplane::PortsState ports = deps_.enforcer.reconcile_ports();
	is_due |= ports.is_new || !ports.fault.empty();
	if (is_due)
		follow(ports);
	return is_due;
}

void PortReconciler::reconcile()
{
	follow(deps_.enforcer.reconcile_ports());
}

void PortReconciler::follow(const dataplane::PortsState &ports)
{
	idle_periods_ = 0;
	const auto followed = follow_addresses();
	if (ports.is_new) {
		log::warning("a data port is another device than before, or has another mode: the program is "
			     "attached to it, and a new poller takes it over");
		deps_.renew_poller();
	}
	std::string fault = ports.fault;
	if (!followed)
		fault += text(fault.empty() ? "" : "; ", followed.error().what);
	if (fault == std::exchange(fault_, fault))
		return;
	if (fault.empty())
		log::info("the data ports are as they should be again");
	else
		log::error(fault);
}

Result<> PortReconciler::follow_addresses()
{
	auto facts = NW_TRY(deps_.read_port_states());
	NW_TRY(deps_.prepare_host(facts));
	announce_changes(facts);
	remember_networks(facts, deps_.control.facts());
	if (auto changed = deps_.control.surroundings_changed(std::move(facts)); !changed)
		return fail(changed.error().kind,
			    text("an address change was not applied: ", changed.error().what));
	return {};
}

void PortReconciler::announce_changes(const Facts &now)
{
	const Facts &before = deps_.control.facts();
	for (std::size_t i = 0; i < now.size() && i < before.size(); i++) {
		const DataPortState &port = now[i];
		if (!link_fault(port).empty() || !port.has_neighbours) {
			announcements_left_[i] = 0;
			continue;
		}
		if (port.index != before[i].index || port.mac != before[i].mac ||
		    port.addresses != before[i].addresses || !link_fault(before[i]).empty())
			announcements_left_[i] = announcement_count;
		if (announcements_left_[i] == 0)
			continue;
		announcements_left_[i]--;
		for (const PortAddress &address : port.addresses)
			deps_.announce(port.index, address.address);
	}
}

} // namespace neuwerk::daemon
