// Reads and explains dataplane.snat, dataplane.nat and dataplane.admission.
#include "controller/config/config_sections.h"

#include "base/spelling.h"
#include "base/text.h"

#include <algorithm>

namespace neuwerk::daemon {

namespace {

constexpr std::uint16_t lowest_external_port = 1024;
constexpr std::uint32_t flow_limit_max = 1'000'000'000, rate_limit_max = 10'000'000;
// The first pool is the default one, and the last holds the inbound addresses.
constexpr std::size_t group_limit_count = NW_NAT_POOL_LIMIT - 2;

constexpr struct {
	const char *key;
	__u32 nw_admission_limits::*value;
	std::uint32_t max;
} limit_keys[] = {
	{"max_active_flows", &nw_admission_limits::flows, flow_limit_max},
	{"max_active_nat_entries", &nw_admission_limits::translated_flows, flow_limit_max},
	{"max_active_flows_per_source_group", &nw_admission_limits::flows_per_group, flow_limit_max},
	{"max_active_flows_per_source", &nw_admission_limits::flows_per_source, flow_limit_max},
	{"max_ports_per_source", &nw_admission_limits::ports_per_source, UINT16_MAX},
	{"max_new_flows_per_second_per_source", &nw_admission_limits::new_flows_per_source_s, rate_limit_max},
	{"max_new_flows_per_second_per_source_group", &nw_admission_limits::new_flows_per_group_s,
	 rate_limit_max},
};

Result<> add_external_address(const std::string &written, std::vector<Address> &out)
{
	const auto address = parse_ipv4(written);
	if (!address)
		return tl::unexpected(address.error());
	const std::uint32_t first_octet = address->to_ipv4() >> 24;
	if (first_octet == 0 || first_octet >= 224 || address->is_loopback())
		return refuse(text('\'', written, "' is not a valid unicast address"));
	if (std::ranges::count(out, *address) != 0)
		return refuse(text('\'', written, "' is listed twice"));
	out.push_back(*address);
	return {};
}

void read_external_addresses(ConfigReader &section, std::string_view key, std::vector<Address> &out)
{
	section.scalars(key, NW_EXTERNAL_LIMIT,
			[&](const std::string &written) { return add_external_address(written, out); });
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
	read_external_addresses(snat, "ip", out.snat_addresses);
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
		read_external_addresses(groups, name, out.back().addresses);
		if (name.empty())
			groups.refuse("", "a group name is empty");
		if (out.back().addresses.empty())
			groups.refuse(name, "needs at least one address");
	}
}

const char *mapping_name(bool is_endpoint_independent)
{
	return is_endpoint_independent ? "endpoint_independent" : "endpoint_dependent";
}

void read_nat_section(ConfigReader &nat, DataplaneConfig &out)
{
	nat.scalar("ports", [&](const std::string &written) { return read_port_range(written, out.nat); });
	nat.scalar("mapping", [&](const std::string &written) -> Result<> {
		out.nat.is_endpoint_independent = written == mapping_name(true);
		if (written != mapping_name(out.nat.is_endpoint_independent))
			return refuse(
				text('\'', written, "' is not endpoint_dependent or endpoint_independent"));
		return {};
	});
	nat.section("groups", [&](ConfigReader &groups) { read_groups(groups, out.nat.groups); });
	read_external_addresses(nat, "inbound_addresses", out.nat.inbound_addresses);
	nat.boolean("floating", out.nat.is_floating);
	nat.scalars("exempt", NW_EXEMPT_LIMIT, [&](const std::string &written) {
		return parse_ipv4_network(written).map(
			[&](const Network &network) { out.nat.exempt.push_back(network); });
	});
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

void read_admission(ConfigReader &admission, nw_admission_limits &out)
{
	bool has_fair_shares = out.has_fair_shares != 0;
	admission.boolean("fair_shares", has_fair_shares);
	out.has_fair_shares = has_fair_shares ? 1 : 0;
	for (const auto &[key, value, max] : limit_keys)
		admission.number(key, out.*value, 1, max);
	std::uint32_t unused = 0; // config_idle.cpp warns of it.
	admission.number("max_pending_tls_flows", unused, 1, flow_limit_max);
}

std::string yaml_addresses(const std::vector<Address> &addresses)
{
	return yaml_scalars(addresses, [](const Address &address) { return format_address(address); });
}

std::string yaml_snat(const DataplaneConfig &config)
{
	if (config.snat_mode != NW_SNAT_STATIC)
		return config.snat_mode == NW_SNAT_NONE ? "none" : "auto";
	return config.snat_addresses.size() == 1 ? format_address(config.snat_addresses.front())
						 : yaml_addresses(config.snat_addresses);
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

void read_nat_and_admission(ConfigReader &dataplane, DataplaneConfig &out)
{
	read_snat(dataplane, out);
	dataplane.section("nat", [&](ConfigReader &nat) { read_nat_section(nat, out); });
	complete_uplinks(dataplane, out);
	dataplane.section("admission",
			  [&](ConfigReader &section) { read_admission(section, out.admission); });
}

void explain_nat_and_admission(ConfigPage &page, const DataplaneConfig &config)
{
	const NatConfig &nat = config.nat;
	page.line("dataplane.snat", yaml_snat(config));
	page.line("dataplane.nat.ports",
		  nat.last_port == 0 ? "null" : text(nat.first_port, '-', nat.last_port), {}, "1024-65535");
	page.line("dataplane.nat.mapping", mapping_name(nat.is_endpoint_independent));
	std::string groups;
	for (const NatGroup &group : nat.groups)
		groups += text(groups.empty() ? "" : ", ", yaml_scalar(group.name), ": ",
			       yaml_addresses(group.addresses));
	page.line("dataplane.nat.groups", text('{', groups, '}'));
	page.line("dataplane.nat.inbound_addresses", yaml_addresses(nat.inbound_addresses));
	page.line("dataplane.nat.floating", yaml_boolean(nat.is_floating));
	page.line("dataplane.nat.exempt", yaml_scalars(nat.exempt, format_network));
	page.line("dataplane.admission.fair_shares", yaml_boolean(config.admission.has_fair_shares != 0));
	for (const auto &limit : limit_keys) {
		const std::uint32_t value = config.admission.*limit.value;
		page.line(text("dataplane.admission.", limit.key), value == 0 ? "null" : text(value), {},
			  "no limit");
	}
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
