// neuwerkctl explain: what would happen to this packet, and which line of the policy says so?
#include "nouns.h"

#include "base/address.h"
#include "base/text.h"
#include "hosts/syntax/entry.h"

namespace neuwerk::cli {

namespace {

Result<> check(const Words &words)
{
	if (const auto from = parse_address(words.get("--from")); !from)
		return fail(ErrorKind::invalid_argument, text("--from: ", from.error().what));
	if (const auto to = parse_address(words.get("--to"));
	    !to && !hosts::looks_like_name(words.get("--to")))
		return fail(ErrorKind::invalid_argument, text("--to: ", to.error().what));
	const std::string protocol = words.get("--proto");
	if (const auto number = parse_protocol(protocol); !number)
		return fail(ErrorKind::invalid_argument, text("--proto: ", number.error().what));
	if (has_ports(protocol) && !words.has("--dport"))
		return fail(ErrorKind::invalid_argument,
			    text("--dport: ", protocol, " needs a destination port"));
	return {};
}

Result<> explain(const Session &session)
{
	const Words &words = session.words;
	const auto number = [&](const char *name, std::uint64_t otherwise) -> std::uint64_t {
		return words.has(name) ? std::stoull(words.get(name)) : otherwise;
	};
	const std::string protocol = format_protocol(*parse_protocol(words.get("--proto")));
	const std::uint64_t echo_request = protocol == "icmpv6" ? 128 : 8;
	const Json question = Json::object({
		{"source", words.get("--from")},
		{"destination", words.get("--to")},
		{"protocol", protocol},
		{"source_port", number("--sport", 0)},
		{"destination_port", has_ports(protocol) ? number("--dport", 0) : 0},
		{"icmp_type", number("--icmp-type", echo_request)},
		{"icmp_code", number("--icmp-code", 0)},
	});
	return session.send("POST", "/api/v1/policy/explain", question, [&](const Json &answer) {
		return render_explanation(question, answer, session.style);
	});
}

} // namespace

std::vector<Command> explain_commands()
{
	std::vector<Command> commands;
	for (const char *words : {"explain", "policy explain"})
		commands.push_back(
			{.words = words,
			 .help = "Show whether a packet would be allowed, and why",
			 .options = {{.name = "--from",
				      .value = "ADDRESS",
				      .help = "Source IP address",
				      .required = true},
				     {.name = "--to",
				      .value = "ADDRESS",
				      .help = "Destination IP address or hostname",
				      .required = true},
				     {.name = "--proto",
				      .value = "PROTOCOL",
				      .help = "Protocol: tcp, udp, icmp, icmpv6 or a number",
				      .required = true},
				     {.name = "--sport",
				      .value = "PORT",
				      .help = "Source port or ICMP identifier",
				      .max = 65535},
				     {.name = "--dport",
				      .value = "PORT",
				      .help = "Destination port (required for TCP and UDP)",
				      .max = 65535},
				     {.name = "--icmp-type",
				      .value = "TYPE",
				      .help = "ICMP type (default: echo request, 8 or 128 for icmpv6)",
				      .max = 255},
				     {.name = "--icmp-code",
				      .value = "CODE",
				      .help = "ICMP code (default 0)",
				      .max = 255}},
			 .run = [](Session &session) { return explain(session); },
			 .check = check});
	return commands;
}

} // namespace neuwerk::cli
