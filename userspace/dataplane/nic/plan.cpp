// Holds the rules that choose the mode and the settings of the data ports.
#include "dataplane/nic/plan.h"

#include "abi/config.h"
#include "base/text.h"
#include "dataplane/nic/attachments.h"
#include "dataplane/receive_queues.h"

#include <algorithm>

namespace neuwerk::dataplane {

namespace {

constexpr std::uint32_t ethernet_mtu_bytes = 1500; // Every driver with XDP accepts it.

bool is_jumbo(const Nic &nic)
{
	return nic.mtu_bytes > NW_XSK_MTU_MAX_BYTES;
}

bool has_multi_buffer(const Nic &nic)
{
	return nic.xdp && nic.xdp->receives_multi_buffer;
}

// Returns what is lost in native mode, as the rest of a sentence about the port, or an empty string.
std::string native_drawback(const Nic &nic)
{
	if (!nic.shaper.empty())
		return text("has a traffic shaper (qdisc ", nic.shaper, "), which native mode bypasses");
	// The peer is in another network namespace, so its offloads are unknown.
	if (nic.driver == "veth")
		return "is a veth, on which native mode is slow unless the peer has checksum offload off";
	return {};
}

// Returns why the port needs generic mode, as the rest of a sentence about it, or an empty string.
std::string native_obstacle(const Nic &nic, PortMode mode)
{
	if (nic.is_layer3)
		return "has no Ethernet header";
	if (nic.vlan == Offload::fixed_on || nic.service_vlan == Offload::fixed_on)
		return "always removes VLAN tags, so XDP cannot see them";
	if (nic.lro == Offload::fixed_on || nic.hardware_gro == Offload::fixed_on)
		return "always merges received packets";
	if (nic.is_stacked)
		return "receives through other interfaces";
	// ENA offers XDP only with half of its queues, and some drivers only without LRO.
	if (nic.xdp && !nic.xdp->redirects && nic.driver != "ena" && nic.lro != Offload::on)
		return "has a driver without native XDP";
	if (!nic.native_failure.empty())
		return "failed in native mode: " + nic.native_failure;
	// XDP makes the hypervisor send each segment on its own, which slows a download several times.
	if (mode == PortMode::automatic && nic.driver == "virtio_net" && nic.hardware_gro == Offload::on)
		return "receives merged packets from its hypervisor, which is faster than native mode for "
		       "downloads";
	if (std::string drawback = native_drawback(nic); mode == PortMode::automatic && !drawback.empty())
		return drawback;
	// With a lower MTU, the card would drop the larger packets of UDP clients without a trace.
	if (mode == PortMode::automatic && is_jumbo(nic) && !has_multi_buffer(nic))
		return text("has MTU ", nic.mtu_bytes, ", and its driver has no multi-buffer XDP");
	return {};
}

Plan choose_mode(std::span<const PortSpec> ports, std::span<const std::optional<Nic>> nics)
{
	if (const auto port = std::ranges::find(ports, PortMode::generic, &PortSpec::mode);
	    port != ports.end())
		return {.is_generic = true, .reason = text(port->interface, " has `mode: generic`")};
	if (ports.size() > NW_NATIVE_PORT_LIMIT)
		return {.is_generic = true,
			.reason = text("there are more than ", int{NW_NATIVE_PORT_LIMIT}, " data ports")};
	for (std::size_t i = 0; i < ports.size(); i++) {
		const auto &nic = nics[i];
		if (const std::string obstacle = nic ? native_obstacle(*nic, ports[i].mode) : "";
		    !obstacle.empty())
			return {.is_generic = true,
				.reason = text(ports[i].interface, ' ', obstacle),
				.overrides_native =
					std::ranges::count(ports, PortMode::automatic, &PortSpec::mode) == 0};
	}
	if (std::ranges::none_of(nics, &std::optional<Nic>::has_value))
		return {.reason = "no data port exists yet"};
	return {.reason = "every data port supports XDP in its driver"};
}

// The most queues that a port may have if its queues are not combined.
std::uint32_t separate_queue_limit(std::span<const std::optional<Nic>> nics)
{
	std::uint32_t device_count = 0;
	for (const auto &nic : nics)
		if (nic)
			device_count += nic->channels.rx == 0 ? 1 : nic->channels.rx + nic->channels.combined;
	return device_count > poller_device_limit
		       ? poller_device_limit / static_cast<std::uint32_t>(nics.size())
		       : std::uint32_t{NW_QUEUE_LIMIT};
}

Channels native_channels(const Nic &nic, std::uint32_t separate_limit)
{
	Channels wanted = nic.channels;
	wanted.combined = std::min<std::uint32_t>(wanted.combined, NW_QUEUE_LIMIT);
	wanted.rx = std::min(wanted.rx, separate_limit);
	// These drivers use half of their transmit queues for XDP.
	if (nic.driver == "ena")
		wanted.combined = std::min(wanted.combined, std::max(nic.channels_max.combined / 2, 1U));
	if (nic.driver == "gve")
		wanted.rx = wanted.tx =
			std::min({wanted.rx, wanted.tx, std::max(nic.channels_max.tx / 2, 1U)});
	return wanted;
}

void lower_mtu(PortPlan &plan, const Nic &nic, std::uint32_t mtu_bytes, std::string_view why)
{
	plan.changes.push_back({nic.name, setting_mtu, text(mtu_bytes)});
	plan.mtu_warning = text("interface ", nic.name, ": neuwerkd lowers the MTU from ", nic.mtu_bytes,
				" to ", mtu_bytes, " and clamps the TCP MSS, because ", why);
}

PortPlan plan_port(const Nic &nic, bool is_generic, std::uint32_t separate_limit)
{
	PortPlan plan;
	if (!nic.is_ethernet && !nic.is_layer3) {
		plan.problem = text("interface ", nic.name,
				    ": a data port must be an Ethernet, WireGuard, tun or PPP interface");
		return plan;
	}
	// The kernel cannot always split a packet again that LRO has merged.
	if (nic.lro == Offload::on)
		plan.changes.push_back({nic.name, setting_lro, "off"});
	for (const std::string &lower : nic.lower_with_lro)
		plan.changes.push_back({lower, setting_lro, "off"});
	if (!is_generic && is_jumbo(nic) && !has_multi_buffer(nic))
		lower_mtu(plan, nic, ethernet_mtu_bytes,
			  "the driver has no multi-buffer XDP; `mode: auto` would keep the MTU");
	else if (nic.mtu_bytes > NW_MTU_MAX_BYTES)
		lower_mtu(plan, nic, NW_MTU_MAX_BYTES, "that is the largest supported MTU");
	if (is_generic)
		return plan;
	if (const std::string drawback = native_drawback(nic); !drawback.empty())
		plan.native_warning =
			text("interface ", nic.name, ' ', drawback, ": set `mode: auto` on its port");
	plan.is_multi_buffer = is_jumbo(nic) && has_multi_buffer(nic);
	if (nic.vlan == Offload::on)
		plan.changes.push_back({nic.name, setting_vlan, "off"});
	if (nic.service_vlan == Offload::on)
		plan.changes.push_back({nic.name, setting_service_vlan, "off"});
	if (const Channels wanted = native_channels(nic, separate_limit); wanted != nic.channels)
		plan.changes.push_back({nic.name, setting_channels, wanted.value()});
	return plan;
}

std::uint32_t trunk_tag_of(const Vlan &vlan, std::span<const std::optional<Nic>> nics)
{
	const auto parent = std::ranges::find_if(
		nics, [&](const auto &nic) { return nic && nic->index == vlan.parent_index; });
	return parent == nics.end() ? 0 : NW_TRUNK_TAG(parent - nics.begin(), vlan.id);
}

} // namespace

Plan plan_ports(std::span<const PortSpec> ports, std::span<const std::optional<Nic>> nics)
{
	Plan plan = choose_mode(ports, nics);
	const std::uint32_t separate_limit = separate_queue_limit(nics);
	for (const auto &nic : nics) {
		plan.ports.push_back(nic ? plan_port(*nic, plan.is_generic, separate_limit) : PortPlan{});
		if (nic && nic->vlan_of)
			plan.ports.back().trunk_tag = trunk_tag_of(*nic->vlan_of, nics);
	}
	return plan;
}

std::string transmit_obstacle(const Nic &nic, bool is_multi_buffer)
{
	// Some drivers offer it only while the link is up.
	if (!nic.xdp || !nic.is_running)
		return {};
	if (!nic.xdp->transmits)
		return "the driver transmits no frames from other ports";
	if (is_multi_buffer && !nic.xdp->transmits_multi_buffer)
		return "the driver transmits no jumbo frames from other ports";
	return {};
}

std::string occupied_problem(const std::string &interface, std::uint32_t program_id)
{
	return text("interface ", interface, ": another XDP program is attached (id ", program_id,
		    "): `ip link set dev ", interface, " xdp off; ip link set dev ", interface,
		    " xdpgeneric off`");
}

PortReport survey_ports(std::span<const PortSpec> ports)
{
	std::vector<std::optional<Nic>> nics;
	for (const PortSpec &port : ports)
		nics.push_back(inspect_nic(port.interface));
	const Plan plan = plan_ports(ports, nics);
	PortReport report;
	if (plan.is_generic && std::ranges::count(ports, PortMode::generic, &PortSpec::mode) == 0)
		report.warnings.push_back("the data ports will use generic mode: " + plan.reason);
	for (std::size_t i = 0; i < ports.size(); i++) {
		const auto &nic = nics[i];
		if (!nic) {
			report.warnings.push_back(text("interface ", ports[i].interface,
						       " does not exist on this host: see `ip link`"));
			continue;
		}
		if (!plan.ports[i].problem.empty())
			report.problems.push_back(plan.ports[i].problem);
		if (const XdpAttachment xdp = xdp_attachment(nic->index);
		    xdp.program_id != 0 && !xdp.may_be_ours)
			report.problems.push_back(occupied_problem(nic->name, xdp.program_id));
		if (const auto free = plan.is_generic ? check_tc_priority(nic->index) : Result<>(); !free)
			report.problems.push_back(text("interface ", nic->name, ": ", free.error().what));
		for (const PortSpec &other : ports)
			if (plan.ports[i].trunk_tag == 0 &&
			    std::ranges::count(nic->lower, other.interface) != 0)
				report.problems.push_back(text(
					"interface ", nic->name, " receives through the data port ",
					other.interface, ", which drops its packets: use only one of them"));
		if (std::string tcx = plan.is_generic ? tcx_warning(nic->name, nic->index) : ""; !tcx.empty())
			report.warnings.push_back(std::move(tcx));
		for (const std::string &warning : {plan.ports[i].mtu_warning, plan.ports[i].native_warning})
			if (!warning.empty())
				report.warnings.push_back(warning);
	}
	return report;
}

} // namespace neuwerk::dataplane
