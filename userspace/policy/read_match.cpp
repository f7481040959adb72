// Reads what a rule matches: addresses, protocol, ports, ICMP and names (spec/dataplane §1.2 to §1.4).
#include "policy/read.h"

#include "base/address.h"
#include "base/text.h"
#include "policy/hosts/syntax/entry.h"
#include "policy/hosts/syntax/preset_report.h"
#include "policy/regex/regex.h"

#include <algorithm>
#include <span>

namespace neuwerk::policy {

namespace {

constexpr std::uint8_t protocol_icmp = 1;
constexpr std::uint8_t protocol_icmpv6 = 58;
constexpr std::uint8_t protocol_tcp = 6;
constexpr std::uint32_t port_max = 65535;
constexpr std::uint32_t octet_max = 255;

std::optional<std::uint16_t> as_port(std::string_view word)
{
	const auto number = parse_number(trimmed(word), port_max);
	return number ? std::optional(static_cast<std::uint16_t>(*number)) : std::nullopt;
}

// Absent: any.
std::optional<std::uint8_t> as_protocol(Reading &reading, const Node &node, const Path &path)
{
	if (node.kind() == Node::Kind::integer)
		return static_cast<std::uint8_t>(as_number(reading, node, path, octet_max));
	const std::string word = lower(as_text(reading, node, path));
	if (word == "any")
		return std::nullopt;
	const auto protocol = parse_protocol(word);
	if (!protocol)
		reading.fail("E_PROTO", path,
			     text(quoted(word),
				  " is not any, tcp, udp, icmp, icmpv6, esp, gre or a number from 0 to 255"));
	return protocol.value_or(0);
}

void read_preset(Reading &reading, std::string_view written, const Path &path,
		 std::vector<std::string> &entries)
{
	const auto found = hosts::parse_preset(written);
	if (!found)
		return reading.fail("E_HOST", path, found.error().what);
	const hosts::Preset &preset = **found;
	entries.insert(entries.end(), preset.hosts.begin(), preset.hosts.end());
	if (!preset.shared_host.empty())
		reading.warn(path, text('@', preset.name, " includes ", preset.shared_host,
					", which also serves the data of unrelated owners"));
	if (!preset.replaced_by.empty())
		reading.warn(path, hosts::replacement_notice(preset));
}

std::vector<std::string> read_hosts(Reading &reading, Object &object)
{
	std::vector<std::string> entries;
	object.each("hosts", [&](const Node &item, const Path &path) {
		if (hosts::looks_like_preset(item.text()))
			read_preset(reading, item.text(), path, entries);
		else
			entries.push_back(as_host_entry(reading, item, path));
	});
	if (entries.empty() && object.find("hosts"))
		reading.fail("E_EMPTY", object.path("hosts"),
			     "the list is empty: list a name, or delete the rule");
	if (!entries.empty() && object.find("dns_hostname"))
		reading.fail("E_HOST", object.path("hosts"), "a rule has either hosts or dns_hostname");
	return entries;
}

std::vector<std::uint8_t> read_octets(Reading &reading, Object &object, std::string_view key)
{
	std::vector<std::uint8_t> octets;
	object.each(key, [&](const Node &item, const Path &path) {
		octets.push_back(static_cast<std::uint8_t>(as_number(reading, item, path, octet_max)));
	});
	return octets;
}

std::optional<std::string> read_hostname(Reading &reading, Object &object)
{
	const auto word = object.optional_text("dns_hostname");
	if (!word)
		return std::nullopt;
	const Path path = object.path("dns_hostname");
	const std::string pattern(trimmed(*word));
	if (pattern.empty()) {
		reading.fail("E_DNS_EMPTY", path, "the pattern must not be blank");
		return pattern;
	}
	std::string problem = problem_of_regex(pattern, Case::insensitive);
	if (problem.empty())
		return pattern;
	if (pattern.starts_with("*.")) {
		std::string name = pattern.substr(2);
		for (std::size_t dot = 0; (dot = name.find('.', dot)) != std::string::npos; dot += 2)
			name.insert(dot, 1, '\\');
		problem += ": to match a domain and all its subdomains, write (^|.*\\.)" + name +
			   "$, or use hosts";
	}
	reading.fail("E_DNS_REGEX", path, text(quoted(pattern), " is not a regular expression: ", problem));
	return pattern;
}

constexpr std::string_view destinations[] = {"dst_cidrs", "dst_ips"};

void check_combinations(Reading &reading, Object &object, const model::Match &match)
{
	const bool any = !match.protocol;
	const bool is_list = !match.more_protocols.empty();
	const bool has_icmp = !match.icmp_types.empty() || !match.icmp_codes.empty();
	const bool has_ports = !match.source_ports.empty() || !match.destination_ports.empty() ||
			       object.find("src_port_sets") || object.find("dst_port_sets");
	if (match.is_internal && (has_names(match) || match.tls))
		reading.fail("E_INTERNAL", object.path("internal"),
			     "a rule for internal traffic cannot have hosts, dns_hostname or tls");
	if (match.is_asymmetric && !match.is_internal)
		reading.fail("E_INTERNAL", object.path("asymmetric"),
			     "only a rule with internal: true can be asymmetric");
	if (match.sets && match.dns_hostname)
		reading.fail("E_SET", object.path("dns_hostname"),
			     "a rule with sets cannot have dns_hostname: use hosts");
	if (match.tls && !any && (is_list || *match.protocol != protocol_tcp))
		reading.fail("E_TLS_PROTO", object.path("tls"),
			     "TLS runs over TCP: proto must be tcp or any");
	if (has_icmp && !any &&
	    (is_list || (*match.protocol != protocol_icmp && *match.protocol != protocol_icmpv6)))
		reading.fail("E_ICMP_PROTO",
			     object.path(match.icmp_types.empty() ? "icmp_codes" : "icmp_types"),
			     "proto must be icmp, icmpv6 or any");
	if (has_ports &&
	    (match.protocol == protocol_icmp || std::ranges::count(match.more_protocols, protocol_icmp) != 0))
		reading.fail("E_ICMP_PORTS",
			     object.path(match.destination_ports.empty() ? "src_ports" : "dst_ports"),
			     "ICMP has no ports");
}

} // namespace

std::vector<model::PortRange> read_ports(Reading &reading, Object &object, std::string_view key)
{
	std::vector<model::PortRange> ports;
	object.each(key, [&](const Node &item, const Path &path) {
		if (item.kind() == Node::Kind::text) {
			ports.push_back(as_port_range(reading, item.text(), path));
			return;
		}
		const auto port = static_cast<std::uint16_t>(as_number(reading, item, path, port_max));
		ports.push_back({port, port});
	});
	return ports;
}

void read_protocols(Reading &reading, Object &object, model::Match &match)
{
	const Node *node = object.find("proto");
	if (!node || node->kind() != Node::Kind::array) {
		match.protocol = node ? as_protocol(reading, *node, object.path("proto")) : std::nullopt;
		return;
	}
	object.each("proto", [&](const Node &item, const Path &path) {
		const auto protocol = as_protocol(reading, item, path);
		if (!protocol)
			reading.fail("E_PROTO", path, "a list cannot contain any: omit proto instead");
		else if (!match.protocol)
			match.protocol = protocol;
		else if (protocol != match.protocol &&
			 std::ranges::count(match.more_protocols, *protocol) == 0)
			match.more_protocols.push_back(*protocol);
	});
	if (!match.protocol)
		reading.fail("E_EMPTY", object.path("proto"),
			     "the list is empty: omit the key for any protocol");
}

model::PortRange as_port_range(Reading &reading, std::string_view word, const Path &path)
{
	const std::size_t dash = word.find('-');
	const auto first = as_port(word.substr(0, dash));
	const auto last = dash == std::string_view::npos ? first : as_port(word.substr(dash + 1));
	if (!first || !last)
		reading.fail("E_PORT", path,
			     text(quoted(word), " is not a port (0 to 65535) or a range of ports"));
	else if (*first > *last)
		reading.fail("E_PORT", path, text(quoted(word), ": the range ends before it starts"));
	return {first.value_or(0), last.value_or(0)};
}

std::string as_host_entry(Reading &reading, const Node &node, const Path &path)
{
	if (hosts::looks_like_preset(node.text()))
		reading.fail("E_HOST", path,
			     text(quoted(node.text()),
				  " is not a hostname: a preset belongs in the hosts of a rule"));
	const auto entry = hosts::parse_entry(as_text(reading, node, path));
	const auto warning =
		entry && reading.writer() == Writer::record ? "" : entry.and_then(hosts::check_scope);
	if (!warning)
		reading.fail("E_HOST", path, warning.error().what);
	else if (!warning->empty())
		reading.warn(path, *warning);
	return entry.value_or("");
}

void read_prefix(Reading &reading, std::string_view word, const Path &path, std::vector<Network> &out)
{
	const auto written = parse_address_and_length(word);
	if (!written) {
		if (const auto host = parse_address_and_length(word.substr(0, word.find('/'))))
			reading.fail(
				"E_PREFIX", path,
				text(quoted(word), ": a prefix length is a number from 0 to ", host->length));
		else
			reading.fail("E_IP", path, text(quoted(word), " is not an IP address or prefix"));
		return;
	}
	const Network network = Network::around(written->address, written->length);
	if (network != *written)
		reading.warn(path, text(quoted(word), " is the whole network ", format_network(network),
					": write that, or ", format_address(written->address),
					" for the single address"));
	out.push_back(network);
}

void read_prefixes(Reading &reading, Object &object, std::string_view key, std::vector<Network> &out)
{
	object.each(key, [&](const Node &item, const Path &path) {
		read_prefix(reading, trimmed(as_text(reading, item, path)), path, out);
	});
}

void read_addresses(Reading &reading, Object &object, std::string_view key, std::vector<Network> &out)
{
	object.each(key, [&](const Node &item, const Path &path) {
		const std::string_view word = trimmed(as_text(reading, item, path));
		const auto host = parse_address_and_length(word);
		if (!host || word.find('/') != std::string_view::npos)
			reading.fail("E_IP", path, text(quoted(word), " is not a single IP address"));
		out.push_back(host.value_or(Network()));
	});
}

model::Match read_match(Reading &reading, const Node &node, const Path &path, bool opens)
{
	Object object(reading, node, path, Kind::match);
	model::Match match;
	match.is_internal = read_flag(reading, object, "internal");
	match.is_asymmetric = read_flag(reading, object, "asymmetric");
	read_prefixes(reading, object, "dst_cidrs", match.destinations);
	read_addresses(reading, object, "dst_ips", match.destinations);
	match.dns_hostname = read_hostname(reading, object);
	match.hosts = read_hosts(reading, object);
	read_protocols(reading, object, match);
	match.source_ports = read_ports(reading, object, "src_ports");
	match.destination_ports = read_ports(reading, object, "dst_ports");
	match.icmp_types = read_octets(reading, object, "icmp_types");
	match.icmp_codes = read_octets(reading, object, "icmp_codes");
	if (const Node *tls = object.find("tls"))
		match.tls = Indirect(read_tls(reading, *tls, object.path("tls")));
	if (model::SetReferences sets{read_set_ids(reading, object, "dst_sets"),
				      read_set_ids(reading, object, "src_port_sets"),
				      read_set_ids(reading, object, "dst_port_sets")};
	    sets != model::SetReferences())
		match.sets = Indirect(std::move(sets));
	const bool has_destinations = !match.destinations.empty() || has_destination_sets(match);
	object.check_empty(has_destinations ? std::span(destinations) : std::span<const std::string_view>());
	check_combinations(reading, object, match);
	if (opens && match.protocol == protocol_icmp && match.more_protocols.empty() &&
	    match.icmp_types.empty() && match.icmp_codes.empty()) {
		// Echo reply, unreachable (net, fragmentation needed) and time exceeded; not the echo
		// request.
		match.icmp_types = {0, 3, 11};
		match.icmp_codes = {0, 4};
		reading.warn(object.path("proto"),
			     "icmp without icmp_types matches types 0, 3 and 11 with codes 0 and 4, which "
			     "excludes ping: for ping, set icmp_types [8]");
	}
	return match;
}

} // namespace neuwerk::policy
