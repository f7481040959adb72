// Adds and removes floating addresses. The kernel announces a new IPv6 address itself.
#include "features/pair/address_backstop.h"

#include "base/log.h"
#include "base/netlink/tables.h"
#include "base/text.h"
#include "controller/host/netlink.h"
#include "features/pair/keepalived_config.h"

#include <algorithm>

namespace neuwerk::daemon {

namespace {

constexpr std::uint32_t loopback_index = 1;
constexpr std::size_t probe_limit_count = 4; // Closing a packet socket takes milliseconds.
constexpr Duration probe_time = std::chrono::milliseconds(250), probe_period = std::chrono::seconds(1);
constexpr unsigned announcement_count = 3;
constexpr Duration announcement_period = std::chrono::seconds(1);

} // namespace

bool has_marker(const Address &marker)
{
	const auto listed = netlink::list_addresses(loopback_index, AF_INET);
	return listed && std::ranges::count(*listed, marker, &netlink::InterfaceAddress::address) != 0;
}

// A foreign speaker may answer for an outside address.
bool AddressBackstop::are_unclaimed(const std::vector<FloatingAddress> &floating, const Facts &ports,
				    bool hears_stranger, Instant now)
{
	if (now - probed_at_ >= probe_period) {
		probed_at_ = now;
		probes_.clear();
		for (const FloatingAddress &each : floating)
			if (each.address.is_ipv4() && (each.is_inside || !hears_stranger) &&
			    link_fault(ports[each.port]).empty() && probes_.size() < probe_limit_count)
				probes_.emplace_back(ports[each.port], each.address);
	}
	return now - probed_at_ >= probe_time &&
	       std::ranges::none_of(probes_, [](ArpProbe &probe) { return probe.answer({}).has_value(); });
}

void AddressBackstop::announce(const std::vector<FloatingAddress> &floating, const Facts &ports, Instant now)
{
	if (announcements_left_ == 0 || now < announcement_due_)
		return;
	announcements_left_--;
	announcement_due_ = now + announcement_period;
	for (const FloatingAddress &each : floating)
		if (each.address.is_ipv4() && each.is_on(ports) && ports[each.port].has_neighbours)
			announcer_.announce(ports[each.port], each.address);
}

void AddressBackstop::report(const std::string &line)
{
	if (std::exchange(last_report_, line) != line)
		log::warning("pair: " + line);
}

void AddressBackstop::apply(AddressGuard::Action action, const std::vector<FloatingAddress> &floating,
			    const Facts &ports, bool hears_stranger, Instant now)
{
	using Action = AddressGuard::Action;
	announce(floating, ports, now);
	if (action != Action::claim) {
		probes_.clear();
		probed_at_ = {};
	}
	if (action == Action::none)
		return last_report_.clear();
	if (action == Action::claim && !options_.is_in_cloud &&
	    !are_unclaimed(floating, ports, hears_stranger, now))
		return;
	const bool removes = action == Action::remove;
	announcements_left_ = removes ? 0 : announcement_count;
	announcement_due_ = now;
	// A keepalived that was only suspended starts an election when its marker is gone.
	Result<> outcome = removes ? remove_host_address(loopback_index, master_marker) : Result<>();
	if (options_.uses_active_marker && outcome)
		outcome = removes ? remove_host_address(loopback_index, active_marker)
				  : add_host_address(loopback_index, active_marker);
	for (const FloatingAddress &each : floating) {
		const DataPortState &port = ports[each.port];
		if (each.is_on(ports) != removes || (!removes && !port.up))
			continue;
		auto changed = removes ? remove_host_address(port.index, each.address, each.prefix_length())
				       : add_host_address(port.index, each.address, each.prefix_length());
		if (!changed)
			outcome = std::move(changed);
	}
	report(!outcome  ? outcome.error().what
	       : removes ? "the peer is active or takes over, so neuwerkd has removed the floating addresses"
	       : action == Action::claim ? "keepalived is the master on neither node, so neuwerkd has added "
					   "the floating addresses"
					 : "neuwerkd has restored a floating address");
}

} // namespace neuwerk::daemon
