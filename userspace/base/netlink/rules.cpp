// Converts between Rule and the messages of the kernel's fib_rules.
#include "base/netlink/rules.h"

#include "base/address.h"
#include "base/files.h"
#include "base/text.h"

#include <linux/rtnetlink.h>

#include <cerrno>
#include <sstream>

namespace neuwerk::netlink {

namespace {

// The headers of Linux 6.1 lack these attributes.
constexpr std::uint16_t dscp_attribute = 25, flow_label_attribute = 26, source_port_mask_attribute = 28,
			destination_port_mask_attribute = 29;

PortSelector ports_of(const Attributes &attributes, std::uint16_t range_type, std::uint16_t mask_type)
{
	const auto range = read_as<fib_rule_port_range>(attributes.payload(range_type));
	return {range.start, range.end, attributes.get<std::uint16_t>(mask_type).value_or(UINT16_MAX)};
}

Network network_of(std::string_view address, std::uint8_t length)
{
	return length == 0 ? Network() : Network::around(address_of(address), length);
}

Rule rule_of(const Message &message)
{
	const auto body = message.body<fib_rule_hdr>();
	const Attributes all = message.attributes<fib_rule_hdr>();
	const auto byte = [&](std::uint16_t type) { return all.get<std::uint8_t>(type).value_or(0); };
	const auto users =
		all.get<fib_rule_uid_range>(FRA_UID_RANGE).value_or(fib_rule_uid_range{0, UINT32_MAX});
	return {.priority = all.u32(FRA_PRIORITY),
		.action = body.action,
		.table = all.u32(FRA_TABLE),
		.goto_priority = body.flags & FIB_RULE_UNRESOLVED ? 0 : all.u32(FRA_GOTO),
		.suppressed_length = all.get<std::uint32_t>(FRA_SUPPRESS_PREFIXLEN).value_or(UINT32_MAX),
		.suppressed_group = all.get<std::uint32_t>(FRA_SUPPRESS_IFGROUP).value_or(UINT32_MAX),
		.is_inverted = (body.flags & FIB_RULE_INVERT) != 0,
		.source = network_of(all.payload(FRA_SRC), body.src_len),
		.destination = network_of(all.payload(FRA_DST), body.dst_len),
		.input = std::string(all.text(FRA_IIFNAME)),
		.output = std::string(all.text(FRA_OIFNAME)),
		.mark = all.u32(FRA_FWMARK),
		.mark_mask = all.u32(FRA_FWMASK),
		.protocol = byte(FRA_IP_PROTO),
		.source_ports = ports_of(all, FRA_SPORT_RANGE, source_port_mask_attribute),
		.destination_ports = ports_of(all, FRA_DPORT_RANGE, destination_port_mask_attribute),
		.first_user = users.start,
		.last_user = users.end,
		.selects_vrf = byte(FRA_L3MDEV) != 0,
		.selects_tunnel = all.find(FRA_TUN_ID).has_value(),
		.selects_header_bits =
			body.tos != 0 || byte(dscp_attribute) != 0 || all.u32(flow_label_attribute) != 0,
		.origin = byte(FRA_PROTOCOL)};
}

Result<bool> change_rule(std::uint16_t type, std::uint8_t family, const Rule &rule)
{
	const fib_rule_hdr body{
		.family = family, .action = rule.action, .flags = rule.is_inverted ? FIB_RULE_INVERT : 0U};
	Request request(type, type == RTM_NEWRULE ? NLM_F_CREATE : 0, body);
	request.put(FRA_PRIORITY, rule.priority).put(FRA_PROTOCOL, rule.origin);
	if (rule.table != 0)
		request.put(FRA_TABLE, rule.table);
	if (rule.suppressed_length != UINT32_MAX)
		request.put(FRA_SUPPRESS_PREFIXLEN, rule.suppressed_length);
	if (rule.suppressed_group != UINT32_MAX)
		request.put(FRA_SUPPRESS_IFGROUP, rule.suppressed_group);
	if (!rule.input.empty())
		request.put(FRA_IIFNAME, rule.input);
	if (rule.mark_mask != 0)
		request.put(FRA_FWMARK, rule.mark).put(FRA_FWMASK, rule.mark_mask);
	if (rule.protocol != 0)
		request.put(FRA_IP_PROTO, rule.protocol);
	if (rule.selects_vrf)
		request.put(FRA_L3MDEV, std::uint8_t{1});
	return change(request, {ENOENT, EOPNOTSUPP, EAFNOSUPPORT}, "netlink",
		      text("routing rule ", rule.priority));
}

std::string format_action(const Rule &rule)
{
	switch (rule.action) {
	case FR_ACT_TO_TBL:
		return rule.table == RT_TABLE_MAIN ? "lookup main" : text("lookup ", rule.table);
	case FR_ACT_GOTO:
		return text("goto ", rule.goto_priority);
	case FR_ACT_BLACKHOLE:
		return "blackhole";
	case FR_ACT_UNREACHABLE:
		return "unreachable";
	case FR_ACT_PROHIBIT:
		return "prohibit";
	default:
		return "nop";
	}
}

std::string format_ports(const char *name, const PortSelector &ports)
{
	return ports.first == 0
		       ? ""
		       : text(name, ports.first, ports.first == ports.last ? "" : text('-', ports.last));
}

} // namespace

bool PortSelector::matches(std::uint16_t port) const
{
	return first == 0 || (first == last ? ((port ^ first) & mask) == 0 : first <= port && port <= last);
}

// A change during the dump causes a notification, after which every caller lists the rules again.
Result<std::vector<Rule>> list_rules(std::uint8_t family, std::size_t limit_count)
{
	std::vector<Rule> rules;
	bool is_full = false;
	const auto parse = [&](const Message &message) {
		if (message.type == RTM_NEWRULE && message.body<fib_rule_hdr>().family == family)
			rules.push_back(rule_of(message));
		is_full = rules.size() == limit_count;
	};
	const auto error = NW_TRY(
		dump_matching({RTM_GETRULE, NLM_F_DUMP, fib_rule_hdr{.family = family}}, parse, is_full));
	if (error != 0 && error != EAFNOSUPPORT && error != EOPNOTSUPP)
		return std::unexpected(system_error("netlink", "routing rules", error));
	return rules;
}

Result<bool> add_rule(std::uint8_t family, const Rule &rule)
{
	return change_rule(RTM_NEWRULE, family, rule);
}

Result<bool> remove_rule(std::uint8_t family, const Rule &rule)
{
	return change_rule(RTM_DELRULE, family, rule);
}

std::string format_rule(const Rule &rule)
{
	std::ostringstream words;
	words << rule.priority << (rule.is_inverted ? ": not from " : ": from ")
	      << (rule.source.length == 0 ? "all" : format_network(rule.source));
	if (rule.destination.length != 0)
		words << " to " << format_network(rule.destination);
	if (rule.mark_mask != 0)
		words << " fwmark 0x" << std::hex << rule.mark;
	if (rule.mark_mask != 0 && rule.mark_mask != UINT32_MAX)
		words << "/0x" << rule.mark_mask;
	words << (rule.input.empty() ? "" : " iif ") << rule.input << (rule.output.empty() ? "" : " oif ")
	      << rule.output << (rule.protocol == 0 ? "" : text(" ipproto ", int{rule.protocol}))
	      << format_ports(" sport ", rule.source_ports) << format_ports(" dport ", rule.destination_ports)
	      << ' ' << format_action(rule)
	      << (rule.suppressed_length == UINT32_MAX
			  ? ""
			  : text(" suppress_prefixlength ", rule.suppressed_length));
	return words.str();
}

} // namespace neuwerk::netlink
