// Reads the `dataplane` section of config.yaml: ports, timeouts, sizes and rates.
#include "controller/config/config_sections.h"

#include "base/spelling.h"
#include "base/text.h"
#include "dataplane/flow_lines.h"

#include <arpa/inet.h>
#include <net/if.h>
#include <netinet/in.h>

#include <algorithm>
#include <bit>
#include <cctype>

namespace neuwerk::daemon {

namespace {

constexpr std::uint32_t timeout_max_s = 28'800; // abi/config.h: last_seen_ticks wraps at 18 h

void read_port(ConfigReader &port, std::vector<dataplane::PortSpec> &out)
{
	dataplane::PortSpec spec{.interface = {}, .side = NW_SIDE_UNUSED};
	const bool has_interface = port.scalar("interface", [&](const std::string &written) {
		return read_interface(written, spec.interface);
	});
	const bool has_side = port.scalar(
		"side", [&](const std::string &written) { return read_side(written, spec.side); });
	port.scalar("mode", [&](const std::string &written) -> Result<> {
		using enum dataplane::PortMode;
		for (const dataplane::PortMode mode : {automatic, native, generic})
			if (written == mode_name(mode)) {
				spec.mode = mode;
				return {};
			}
		return refuse(text('\'', written, "' is not auto, native or generic"));
	});
	port.boolean("zero_copy", spec.zero_copy);
	if (!has_interface)
		port.refuse("", "interface is missing");
	if (!has_side)
		port.refuse("", "side is missing: inside, outside or both");
	if (std::ranges::any_of(out, [&](const auto &other) { return other.interface == spec.interface; }))
		port.refuse("interface", text('\'', spec.interface, "' is already listed as a port"));
	out.push_back(std::move(spec));
}

// A size without a maximum is a fixed size.
void read_flow_lines(ConfigReader &dataplane, dataplane::Sizes &sizes)
{
	const auto read = [&](const char *key, std::uint32_t &lines, std::uint32_t least,
			      std::uint32_t most) {
		const bool is_given = dataplane.number(key, lines, least, most);
		if (!std::has_single_bit(lines))
			dataplane.refuse(key, text(lines, " is not a power of two"));
		return is_given;
	};
	const bool has_size = read("flow_lines", sizes.flow_lines, 1u << 10, NW_FLOW_LINES_MAX);
	const std::uint32_t most = dataplane::most_flow_lines(sizes.flow_lines);
	sizes.flow_lines_max = has_size ? sizes.flow_lines : most;
	read("flow_lines_max", sizes.flow_lines_max, sizes.flow_lines, most);
}

void read_timeouts(ConfigReader &timeouts, nw_timeouts &out)
{
	timeouts.number("tcp_established_secs", out.tcp_established_s, 1, timeout_max_s);
	timeouts.number("tcp_half_open_secs", out.tcp_half_open_s, 1, timeout_max_s);
	timeouts.number("tcp_transitory_secs", out.tcp_transitory_s, 1, timeout_max_s);
	timeouts.number("tcp_closing_secs", out.tcp_closing_s, 1, timeout_max_s);
	timeouts.number("udp_secs", out.udp_s, 1, timeout_max_s);
	timeouts.number("udp_dns_secs", out.udp_dns_s, 1, timeout_max_s);
	timeouts.number("icmp_secs", out.icmp_s, 1, timeout_max_s);
}

} // namespace

Result<> read_side(const std::string &written, nw_side &out)
{
	for (const nw_side side : {NW_SIDE_INSIDE, NW_SIDE_OUTSIDE, NW_SIDE_BOTH})
		if (written == side_name(side)) {
			out = side;
			return {};
		}
	return refuse(text('\'', written, "' is not inside, outside or both"));
}

Result<> read_interface(const std::string &written, std::string &out)
{
	if (written.empty() || written.size() >= IFNAMSIZ ||
	    written.find_first_of("/ \t") != std::string::npos)
		return refuse(text('\'', written, "' is not the name of a network interface"));
	out = written;
	return {};
}

void read_dataplane(ConfigReader &dataplane, DataplaneConfig &out)
{
	dataplane.sections("ports", NW_PORT_LIMIT, [&](ConfigReader &port) {
		read_port(port, out.ports);
		read_uplink_nat(port, out);
	});
	read_nat_and_admission(dataplane, out);

	// The keys of the earlier Rust implementation are read first, so that the current keys override them.
	// Its first key applies to every protocol except TCP.
	std::uint32_t idle_s = 0;
	if (dataplane.number("idle_timeout_secs", idle_s, 1, timeout_max_s))
		out.timeouts.udp_s = out.timeouts.icmp_s = idle_s;
	dataplane.number("flow_incomplete_tcp_syn_sent_idle_timeout_secs", out.timeouts.tcp_half_open_s, 1,
			 timeout_max_s);
	dataplane.number("flow_incomplete_tcp_idle_timeout_secs", out.timeouts.tcp_transitory_s, 1,
			 timeout_max_s);
	dataplane.section("timeouts", [&](ConfigReader &timeouts) { read_timeouts(timeouts, out.timeouts); });

	dataplane.boolean("ipv6", out.ipv6);
	read_host_services(dataplane, out);
	dataplane.boolean("allow_lockout", out.allow_lockout);
	read_flow_lines(dataplane, out.sizes);
	dataplane.number("policy_nodes", out.sizes.policy_nodes, 1u << 10, 1u << 22);
	dataplane.number("policy_decisions", out.sizes.policy_decisions, 1u << 10, 1u << 22);
	dataplane.section("miss_rate", [&](ConfigReader &rate) {
		rate.number("per_second", out.misses_per_second, 1, 10'000'000);
		rate.number("burst", out.miss_burst, 1, 1'000'000);
	});
	dataplane.number("events_per_second", out.events_per_second, 1, 1'000'000);
	dataplane.boolean("run_poller", out.run_poller);
	dataplane.string("poller_binary", out.poller_binary);
}

std::string_view side_name(nw_side side)
{
	switch (side) {
	case NW_SIDE_INSIDE:
		return "inside";
	case NW_SIDE_OUTSIDE:
		return "outside";
	case NW_SIDE_BOTH:
		return "both";
	case NW_SIDE_UNUSED:
		break;
	}
	return "unused";
}

const dataplane::PortSpec &outside_port(const DataplaneConfig &config)
{
	return *std::ranges::find_if(config.ports, [](const auto &port) {
		return port.side == NW_SIDE_OUTSIDE || port.side == NW_SIDE_BOTH;
	});
}

} // namespace neuwerk::daemon
