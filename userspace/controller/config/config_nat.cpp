// Declares dataplane.snat, dataplane.nat and dataplane.admission.
#include "controller/config/config_sections.h"

#include "base/spelling.h"
#include "base/text.h"

#include <algorithm>

namespace neuwerk::daemon {

namespace {

constexpr std::uint16_t lowest_external_port = 1024;
constexpr std::uint32_t rate_limit_max = 10'000'000;
// The first pool is the default one, and the last holds the inbound addresses.
constexpr std::size_t group_limit_count = NW_NAT_POOL_LIMIT - 2;

std::string yaml_addresses(const std::vector<Address> &addresses)
{
	return yaml_scalars(addresses, format_address);
}

Result<> add_external_address(const std::string &written, std::vector<Address> &out)
{
	const auto address = NW_TRY(parse_ipv4(written));
	const std::uint32_t first_octet = address.to_ipv4() >> 24;
	if (first_octet == 0 || first_octet >= 224 || address.is_loopback())
		return refuse(text('\'', written, "' is not a valid unicast address"));
	if (std::ranges::count(out, address) != 0)
		return refuse(text('\'', written, "' is listed twice"));
	out.push_back(address);
	return {};
}

KeyValue external_addresses(std::vector<Address> &out)
{
	const auto add = [&out](const std::string &written) { return add_external_address(written, out); };
	return setting::string("IPv4 addresses")
		.list(NW_EXTERNAL_LIMIT)
		.parsed_by(add)
		.shows(yaml_addresses(out));
}

// Reads "auto" or "none" in any letter case, or an address.
Result<> read_snat_value(const std::string &written, DataplaneConfig &out)
{
	const std::string word = lower(written);
	if (word == "auto" || word == "none") {
		out.snat_mode = word == "auto" ? NW_SNAT_AUTO : NW_SNAT_NONE;
		return {};
	}
	if (word == "static")
		return refuse("static needs an address: snat: {mode: static, ip: 203.0.113.9}");
	out.snat_mode = NW_SNAT_STATIC;
	auto added = add_external_address(written, out.snat_addresses);
	if (!added && out.snat_addresses.empty())
		return refuse(text('\'', written, "' is not auto, none or an IPv4 address"));
	return added;
}

void read_snat_section(ConfigReader &snat, DataplaneConfig &out)
{
	std::string mode;
	snat.scalar("mode", [&](const std::string &written) -> Result<> {
		mode = lower(written);
		if (mode == "static") {
			out.snat_mode = NW_SNAT_STATIC;
			return {};
		}
		return mode == "auto" || mode == "none"
			       ? read_snat_value(mode, out)
			       : refuse(text('\'', written, "' is not auto, none or static"));
	});
	external_addresses(out.snat_addresses).read(snat, "ip");
	if (mode.empty())
		snat.refuse("", "mode is missing: auto, none or static");
	else if ((mode == "static") == out.snat_addresses.empty())
		snat.refuse("", mode == "static" ? "mode static needs ip" : "ip is for mode static only");
}

void read_snat(ConfigReader &dataplane, DataplaneConfig &out)
{
	if (dataplane.is_section("snat")) {
		dataplane.section("snat", [&](ConfigReader &snat) { read_snat_section(snat, out); });
		return;
	}
	std::size_t count = 0;
	const bool is_given = dataplane.scalars("snat", NW_EXTERNAL_LIMIT, [&](const std::string &written) {
		count++;
		return read_snat_value(written, out);
	});
	if (is_given && count == 0)
		dataplane.refuse("snat", "the list is empty: add an address, or write auto or none");
	if (count > 1 && count != out.snat_addresses.size())
		dataplane.refuse("snat", "a list holds only addresses, without auto or none");
}

Result<> read_port_range(const std::string &written, NatConfig &out)
{
	const std::size_t dash = written.find('-');
	const auto first = parse_number(written.substr(0, dash), UINT16_MAX);
	const auto last = parse_number(written.substr(dash + 1), UINT16_MAX);
	if (dash == std::string::npos || !first || !last || *first < lowest_external_port || *first > *last)
		return refuse(
			text('\'', written, "' is not a port range within 1024-65535, such as 40000-49999"));
	constexpr std::uint32_t host_first = NW_HOST_PORT_FIRST,
				host_last = host_first + NW_HOST_PORT_COUNT - 1;
	if (*first >= host_first && *last <= host_last)
		return refuse(text('\'', written, "' has no usable port: ", host_first, '-', host_last,
				   " is reserved for this host's own connections"));
	out.first_port = static_cast<std::uint16_t>(*first);
	out.last_port = static_cast<std::uint16_t>(*last);
	return {};
}

void read_groups(ConfigReader &groups, std::vector<NatGroup> &out)
{
	std::vector<std::string> names = groups.keys();
	if (names.size() > group_limit_count) {
		groups.refuse("", text("holds ", names.size(), " groups; the limit is ", group_limit_count));
		return;
	}
	std::ranges::sort(names); // Reordering the file must not renumber the pools.
	for (const std::string &name : names) {
		out.push_back({name, {}});
		external_addresses(out.back().addresses).read(groups, name);
		if (name.empty())
			groups.refuse("", "a group name is empty");
		if (out.back().addresses.empty())
			groups.refuse(name, "needs at least one address");
	}
}

void check_nat(ConfigReader &nat, const DataplaneConfig &out)
{
	if (out.snat_mode == NW_SNAT_NONE && (!out.nat.groups.empty() || !out.nat.inbound_addresses.empty()))
		nat.refuse(out.nat.groups.empty() ? "inbound_addresses" : "groups",
			   "needs address translation, but dataplane.snat is none");
}

// Adds the uplinks that have no key `snat`. A static address may be routed to each of them.
void complete_uplinks(ConfigReader &dataplane, DataplaneConfig &out)
{
	if (out.snat_mode == NW_SNAT_NONE) {
		if (!out.uplinks.empty())
			dataplane.refuse("snat", text("is none, but port ", out.uplinks.front().interface,
						      " has a key snat: list an uplink with NAT first, and "
						      "give the others `snat: none`"));
		return;
	}
	for (const dataplane::PortSpec &port : out.ports)
		if (port.side & NW_SIDE_OUTSIDE && &port != &outside_port(out) &&
		    std::ranges::count(out.uplinks, port.interface, &UplinkNat::interface) == 0)
			out.uplinks.push_back({.interface = port.interface,
					       .is_shared = out.snat_mode == NW_SNAT_STATIC,
					       .is_default = true});
	std::size_t count =
		configured_external_addresses(out).size() + (out.snat_mode == NW_SNAT_AUTO ? 1 : 0);
	std::vector<Address> taken = out.snat_addresses;
	for (const UplinkNat &uplink : out.uplinks) {
		count += uplink.is_automatic();
		if (const auto twice = std::ranges::find_first_of(taken, uplink.addresses);
		    twice != taken.end())
			dataplane.refuse("ports",
					 text(format_address(*twice), " is listed for two uplinks: give ",
					      uplink.interface, " another address, or `snat: shared`"));
		std::ranges::copy(uplink.addresses, std::back_inserter(taken));
	}
	if (count > NW_EXTERNAL_LIMIT)
		dataplane.refuse("nat",
				 text("with dataplane.snat",
				      out.uplinks.empty() ? "" : " and the further uplinks", ", there are ",
				      count, " external addresses; the limit is ", int{NW_EXTERNAL_LIMIT}));
}

std::string yaml_snat(const DataplaneConfig &config)
{
	if (config.snat_mode != NW_SNAT_STATIC)
		return config.snat_mode == NW_SNAT_NONE ? "none" : "auto";
	return config.snat_addresses.size() == 1 ? format_address(config.snat_addresses.front())
						 : yaml_addresses(config.snat_addresses);
}

KeyValue groups_value(std::vector<NatGroup> &out)
{
	std::string shown;
	for (const NatGroup &group : out)
		shown += text(shown.empty() ? "" : ", ", yaml_scalar(group.name), ": ",
			      yaml_addresses(group.addresses));
	return KeyValue{text("mapping of up to ", group_limit_count, " groups"),
			R"({"type": "object", "additionalProperties": {"type": ["string", "array"]}})"}
		.shows(text('{', shown, '}'))
		.checked_by([&out](ConfigReader &groups) { read_groups(groups, out); });
}

} // namespace

void read_uplink_nat(ConfigReader &port, DataplaneConfig &out)
{
	UplinkNat uplink{out.ports.back().interface};
	std::size_t count = 0;
	const bool is_given =
		port.scalars("snat", NW_EXTERNAL_LIMIT, [&](const std::string &written) -> Result<> {
			count++;
			uplink.is_shared = lower(written) == "shared";
			uplink.is_untranslated = lower(written) == "none";
			if (uplink.is_shared || uplink.is_untranslated || lower(written) == "auto")
				return {};
			if (!parse_ipv4(written))
				return refuse(text('\'', written,
						   "' is not auto, shared, none or an IPv4 address"));
			return add_external_address(written, uplink.addresses);
		});
	if (!is_given)
		return;
	if (!(out.ports.back().side & NW_SIDE_OUTSIDE))
		port.refuse("snat", "only an outside port translates");
	else if (&out.ports.back() == &outside_port(out))
		port.refuse("snat", "the first outside port uses dataplane.snat");
	else if (count == 0 || (count > 1 && count != uplink.addresses.size()))
		port.refuse("snat", "a list holds only addresses, and at least one");
	out.uplinks.push_back(std::move(uplink));
}

std::string yaml_uplink_nat(const UplinkNat &uplink)
{
	if (uplink.addresses.empty())
		return uplink.is_shared ? "shared" : uplink.is_untranslated ? "none" : "auto";
	return yaml_addresses(uplink.addresses);
}

ConfigKeys nat_keys(DataplaneConfig &out)
{
	NatConfig &nat = out.nat;
	const auto read_any_form = [&out](ConfigReader &dataplane, auto) { read_snat(dataplane, out); };
	const auto check = [&out](ConfigReader &section) { check_nat(section, out); };
	const auto complete = [&out](ConfigReader &dataplane) { complete_uplinks(dataplane, out); };
	const auto read_range = [&nat](const std::string &written) { return read_port_range(written, nat); };
	// clang-format off
	return {
		{"dataplane.snat", KeyValue{"`auto`, `none`, an IPv4 address or a list", R"({"type": ["string", "array", "object"]})"}.shows(yaml_snat(out)).read_by(read_any_form), "[Source NAT](../network/nat.md) for IPv4. `auto` translates to the address of each outside port that masquerade would take. `none` routes without translation. An IPv4 address translates to that address. A list of addresses is a [pool](../network/nat.md#pools)."},
		{"dataplane.snat.mode", setting::choice({"auto", "none", "static"}), "The longer form of `dataplane.snat`, as in `snat: {mode: static, ip: 203.0.113.9}`."},
		{"dataplane.snat.ip", setting::string("IPv4 addresses").list(NW_EXTERNAL_LIMIT), "The addresses for `mode: static`."},
		{"dataplane.nat", setting::mapping().checked_by(check).then(complete), ""},
		{"dataplane.nat.ports", setting::string("port range").parsed_by(read_range).shows(nat.last_port == 0 ? "null" : text(nat.first_port, '-', nat.last_port)), "Range of the external ports. The host's own ports, 28672–32767, are always skipped. [A part of the range](../network/nat.md#ports-of-the-proxy) belongs to the proxy while it runs.", {.otherwise = "1024-65535"}},
		{"dataplane.nat.mapping", setting::choice(nat.is_endpoint_independent, {{"endpoint_dependent", false}, {"endpoint_independent", true}}), "With `endpoint_independent`, a client socket has one external port for all destinations."},
		{"dataplane.nat.groups", groups_value(nat.groups), "Maps the ID of a source group to one or more external addresses."},
		{"dataplane.nat.inbound_addresses", external_addresses(nat.inbound_addresses), "Further external addresses for port forwards."},
		{"dataplane.nat.floating", setting::flag(nat.is_floating), "Another program, such as keepalived, puts the external addresses on the outside port."},
		{"dataplane.nat.exempt", setting::list(nat.exempt, NW_EXEMPT_LIMIT, "IPv4 networks", parse_ipv4_network, format_network), "Clients reach these networks [without NAT](../network/nat.md#networks-without-nat)."},
	};
	// clang-format on
}

ConfigKeys admission_keys(nw_admission_limits &out)
{
	const auto set_shares = [&out](bool is_on) { out.has_fair_shares = is_on ? 1 : 0; };
	const KeyOptions unlimited{.otherwise = "no limit"};
	// clang-format off
	return {
		{"dataplane.admission.fair_shares", setting::flag(set_shares).shows(yaml_boolean(out.has_fair_shares != 0)), "Reserves a part of the flow table, the external ports and the slow path for light sources."},
		{"dataplane.admission.max_active_flows", setting::number(out.flows, 1, flow_limit_max), "All flows.", unlimited},
		{"dataplane.admission.max_active_nat_entries", setting::number(out.translated_flows, 1, flow_limit_max), "Translated flows.", unlimited},
		{"dataplane.admission.max_active_flows_per_source_group", setting::number(out.flows_per_group, 1, flow_limit_max), "Flows of each source group.", unlimited},
		{"dataplane.admission.max_active_flows_per_source", setting::number(out.flows_per_source, 1, flow_limit_max), "Flows of each source address.", unlimited},
		{"dataplane.admission.max_ports_per_source", setting::number(out.ports_per_source, 1, UINT16_MAX), "External ports of each source towards one remote endpoint.", unlimited},
		{"dataplane.admission.max_new_flows_per_second_per_source", setting::number(out.new_flows_per_source_s, 1, rate_limit_max), "New flows of each source per second. The burst is one second's worth.", unlimited},
		{"dataplane.admission.max_new_flows_per_second_per_source_group", setting::number(out.new_flows_per_group_s, 1, rate_limit_max), "New flows of each source group per second. The burst is one second's worth.", unlimited},
	};
	// clang-format on
}

std::vector<Address> configured_external_addresses(const DataplaneConfig &config)
{
	std::vector<Address> all;
	const auto add = [&](const std::vector<Address> &addresses) {
		for (const Address &address : addresses)
			if (std::ranges::count(all, address) == 0)
				all.push_back(address);
	};
	if (config.snat_mode == NW_SNAT_STATIC)
		add(config.snat_addresses);
	for (const NatGroup &group : config.nat.groups)
		add(group.addresses);
	add(config.nat.inbound_addresses);
	for (const UplinkNat &uplink : config.uplinks)
		add(uplink.addresses);
	return all;
}

} // namespace neuwerk::daemon
