// Declares the `dataplane` section of config.yaml: ports, timeouts, sizes and rates.
#include "controller/config/config_sections.h"

#include "base/text.h"
#include "dataplane/flow_lines.h"

#include <net/if.h>

#include <algorithm>
#include <array>
#include <bit>

namespace neuwerk::daemon {

namespace {

constexpr std::uint32_t timeout_max_s = 28'800; // abi/config.h: last_seen_ticks wraps at 18 h
constexpr std::uint32_t table_size_min = 1U << 10, policy_size_max = 1U << 22;
constexpr std::array side_names{"unused", "inside", "outside", "both"}; // by nw_side

ConfigKeys port_keys(dataplane::PortSpec &port, const DataplaneConfig &config)
{
	using enum dataplane::PortMode;
	const auto uplink = std::ranges::find(config.uplinks, port.interface, &UplinkNat::interface);
	const bool has_snat = uplink != config.uplinks.end();
	// clang-format off
	return {
		{"dataplane.ports[].interface", setting::parsed(port.interface, "interface name", parse_interface).shows(yaml_scalar(port.interface)), "It must be unique in the list.", {.fallback = "required"}},
		{"dataplane.ports[].side", side_value(port.side), "`inside` faces the clients, and its packets are evaluated against the policy. `outside` accepts only packets of existing flows and those that an [inbound rule](policy.md#inbound-rules) allows. With `both`, the packet's addresses determine its direction.", {.fallback = "required"}},
		{"dataplane.ports[].mode", setting::choice(port.mode, {{mode_name(automatic), automatic}, {mode_name(native), native}, {mode_name(generic), generic}}), "The [XDP mode](../network/interfaces.md#modes)."},
		{"dataplane.ports[].zero_copy", setting::flag(port.zero_copy), "Lets the poller use [AF_XDP zero copy](../network/interfaces.md#every-interface) on this port in native mode.", {.is_hidden = !port.zero_copy}},
		{"dataplane.ports[].snat", setting::string("addresses").list(NW_EXTERNAL_LIMIT).shows(has_snat ? yaml_uplink_nat(*uplink) : ""), "The external IPv4 addresses of a [further uplink](../network/nat.md#several-uplinks), or one of `auto`, `shared` and `none`.", {.fallback = "`shared` if `dataplane.snat` is an address, otherwise as `dataplane.snat`", .is_hidden = !has_snat}},
	};
	// clang-format on
}

void read_port(ConfigReader &port, DataplaneConfig &out)
{
	dataplane::PortSpec spec{.interface = {}, .side = NW_SIDE_UNUSED};
	read_keys(port, port_keys(spec, out), "dataplane.ports[].");
	if (spec.interface.empty())
		port.refuse("", "interface is missing");
	if (spec.side == NW_SIDE_UNUSED)
		port.refuse("", "side is missing: inside, outside or both");
	if (std::ranges::count(out.ports, spec.interface, &dataplane::PortSpec::interface) != 0)
		port.refuse("interface", text('\'', spec.interface, "' is already listed as a port"));
	out.ports.push_back(std::move(spec));
	read_uplink_nat(port, out);
}

KeyValue ports_value(DataplaneConfig &out)
{
	std::vector<std::string> shown;
	for (dataplane::PortSpec &port : out.ports)
		shown.push_back(yaml_entry(port_keys(port, out)));
	return setting::entries(NW_PORT_LIMIT)
		.shows(yaml_list(shown))
		.read_by([&out](ConfigReader &in, auto name) {
			if (!out.ports.empty() && in.has(name))
				in.refuse(name,
					  "conflicts with bootstrap.data_interface: use one of the two");
			in.sections(name, NW_PORT_LIMIT, [&](ConfigReader &port) { read_port(port, out); });
		});
}

// A size without a maximum is a fixed size.
void read_flow_lines(ConfigReader &dataplane, dataplane::Sizes &sizes)
{
	const auto read = [&](const char *key, std::uint32_t &lines, std::uint32_t least,
			      std::uint32_t most) {
		setting::number(lines, least, most).read(dataplane, key);
		if (!std::has_single_bit(lines))
			dataplane.refuse(key, text(lines, " is not a power of two"));
	};
	read("flow_lines", sizes.flow_lines, table_size_min, NW_FLOW_LINES_MAX);
	const std::uint32_t most = dataplane::most_flow_lines(sizes.flow_lines);
	sizes.flow_lines_max = dataplane.has("flow_lines") ? sizes.flow_lines : most;
	read("flow_lines_max", sizes.flow_lines_max, sizes.flow_lines, most);
}

// The keys of the earlier Rust implementation are read first, so that the current keys override them.
ConfigKeys timeout_keys(nw_timeouts &out)
{
	const auto seconds = [](std::uint32_t &value) { return setting::number(value, 1, timeout_max_s); };
	const auto copy_to_icmp = [&out](ConfigReader &dataplane) {
		if (dataplane.has("idle_timeout_secs"))
			out.icmp_s = out.udp_s;
	};
	// clang-format off
	return {
		{"dataplane.idle_timeout_secs", seconds(out.udp_s).then(copy_to_icmp), "Sets both `timeouts.udp_secs` and `timeouts.icmp_secs`.", {.status = KeyStatus::earlier}},
		{"dataplane.flow_incomplete_tcp_syn_sent_idle_timeout_secs", seconds(out.tcp_half_open_s), "Sets `timeouts.tcp_half_open_secs`.", {.status = KeyStatus::earlier}},
		{"dataplane.flow_incomplete_tcp_idle_timeout_secs", seconds(out.tcp_transitory_s), "Sets `timeouts.tcp_transitory_secs`.", {.status = KeyStatus::earlier}},
		{"dataplane.timeouts.tcp_established_secs", seconds(out.tcp_established_s), "Established or half-closed TCP connection. RFC 5382 requires at least 7440."},
		{"dataplane.timeouts.tcp_half_open_secs", seconds(out.tcp_half_open_s), "TCP connection with a SYN but no SYN-ACK.", {.overrides = "dataplane.flow_incomplete_tcp_syn_sent_idle_timeout_secs"}},
		{"dataplane.timeouts.tcp_transitory_secs", seconds(out.tcp_transitory_s), "TCP connection with a SYN-ACK but an incomplete handshake.", {.overrides = "dataplane.flow_incomplete_tcp_idle_timeout_secs"}},
		{"dataplane.timeouts.tcp_closing_secs", seconds(out.tcp_closing_s), "TCP connection that was refused, or closed by both sides. Its NAT port stays reserved for this time, unless the ports for that server run out. An established connection gets at least 240 seconds after an RST, because the RST may be spurious."},
		{"dataplane.timeouts.udp_secs", seconds(out.udp_s), "UDP.", {.overrides = "dataplane.idle_timeout_secs"}},
		{"dataplane.timeouts.udp_dns_secs", seconds(out.udp_dns_s), "UDP to remote port 53."},
		{"dataplane.timeouts.icmp_secs", seconds(out.icmp_s), "ICMP echo.", {.overrides = "dataplane.idle_timeout_secs"}},
	};
	// clang-format on
}

ConfigKeys size_keys(DataplaneConfig &out)
{
	dataplane::Sizes &sizes = out.sizes;
	const auto lines = [](std::uint32_t count) {
		return setting::number(table_size_min, NW_FLOW_LINES_MAX).shows(text(count));
	};
	const auto read_both = [&sizes](ConfigReader &dataplane, auto) { read_flow_lines(dataplane, sizes); };
	// clang-format off
	return {
		{"dataplane.flow_lines", lines(sizes.flow_lines).read_by(read_both), "Initial number of entries in the flow table, a power of two. A flow uses two entries of 64 bytes.", {.applied_by = AppliedBy::uninstall}},
		{"dataplane.flow_lines_max", lines(sizes.flow_lines_max), "Number of entries to which the flow table [can grow](../install/requirements.md#memory). It is a power of two, at most 256 times `flow_lines`.", {.fallback = text("`flow_lines` if that is set, otherwise ", int{NW_FLOW_LINES_MAX})}},
		{"dataplane.policy_nodes", setting::number(sizes.policy_nodes, table_size_min, policy_size_max), "Classifier nodes in each of the two policy banks. A node has 128 bytes, and a rule uses about one node.", {.applied_by = AppliedBy::uninstall}},
		{"dataplane.policy_decisions", setting::number(sizes.policy_decisions, table_size_min, policy_size_max), "Decisions in each of the two policy banks. A decision has 16 bytes.", {.applied_by = AppliedBy::uninstall}},
		{"dataplane.miss_rate.per_second", setting::number(out.misses_per_second, 1, 10'000'000), "First packets of new flows that each CPU passes to the poller per second. Excess packets are dropped as `dropped_poller_busy`."},
		{"dataplane.miss_rate.burst", setting::number(out.miss_burst, 1, 1'000'000), "Burst size of that rate limit."},
		{"dataplane.events_per_second", setting::number(out.events_per_second, 1, 1'000'000), "Denied and audited packets that each CPU reports per second. Excess packets are only counted."},
		{"dataplane.quick_start", setting::flag(out.starts_quickly), "For a short-lived appliance, such as that of `neuwerkctl run`. The kernel verifies a smaller program, which needs more instructions for each packet. In generic mode it does that while the rest starts."},
		{"dataplane.run_poller", setting::flag(out.run_poller), "`neuwerkd` starts, restarts and adopts the poller. Set `false` if another supervisor runs it."},
		{"dataplane.poller_binary", setting::string(out.poller_binary, "path"), "Path of `neuwerk-dataplane`.", {.otherwise = "next to neuwerkd"}},
	};
	// clang-format on
}

} // namespace

KeyValue side_value(nw_side &out)
{
	const auto named = [](nw_side side) { return std::pair(std::string(side_name(side)), side); };
	return setting::choice(out, {named(NW_SIDE_INSIDE), named(NW_SIDE_OUTSIDE), named(NW_SIDE_BOTH)});
}

Result<std::string> parse_interface(const std::string &written)
{
	if (written.empty() || written.size() >= IFNAMSIZ ||
	    written.find_first_of("/ \t") != std::string::npos)
		return refuse(text('\'', written, "' is not the name of a network interface"));
	return written;
}

ConfigKeys dataplane_keys(Config &config)
{
	static dataplane::PortSpec default_port{};
	DataplaneConfig &out = config.dataplane;
	// clang-format off
	return join_keys({{
		{"dataplane.ports", ports_value(out), "The data ports, which must cover both sides. A control plane, a data plane and a member of a fabric can run without any.", {.aliases = {"bootstrap.data_interface"}}},
	}, port_keys(default_port, out), nat_keys(out), admission_keys(out.admission), timeout_keys(out.timeouts), {
		{"dataplane.ipv6", setting::flag(out.ipv6), "Filters and routes [IPv6](../network/ipv6.md), without NAT. When `false`, IPv6 is dropped.", {.after = "dataplane.host_services"}},
	}, host_service_keys(out), {
		{"dataplane.allow_lockout", setting::flag(out.allow_lockout), "Lets `neuwerkd` start even if that [cuts off access to the host](../network/host.md#lockout-protection)."},
	}, size_keys(out)});
	// clang-format on
}

std::string_view side_name(nw_side side)
{
	return side_names.at(side);
}

const dataplane::PortSpec &outside_port(const DataplaneConfig &config)
{
	return *std::ranges::find_if(config.ports, [](const auto &port) {
		return port.side == NW_SIDE_OUTSIDE || port.side == NW_SIDE_BOTH;
	});
}

} // namespace neuwerk::daemon
