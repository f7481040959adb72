// Formats the reason why a packet or a name is allowed or denied.
#include "client/explanation.h"

#include "base/address.h"
#include "base/text.h"
#include "client/protocols.h"

#include <netinet/in.h>

namespace neuwerk::cli {

bool has_ports(const std::string &protocol)
{
	const auto number = parse_protocol(protocol);
	return number && (*number == IPPROTO_TCP || *number == IPPROTO_UDP);
}

namespace {

std::string question_words(const Json &question)
{
	if (const std::string method = question["method"].text(); !method.empty())
		return text(question["source"].text(), " -> ", method, ' ', question["destination"].text());
	const std::string protocol = protocol_name(question["protocol"]);
	std::string from = question["source"].text(), to = question["destination"].text();
	if (has_ports(protocol) && question["source_port"].number() != 0)
		from = with_port(from, question["source_port"].number());
	if (has_ports(protocol))
		to = with_port(to, question["destination_port"].number());
	return text(protocol, ' ', from, " -> ", to);
}

std::string decided_by(const Json &answer)
{
	const std::string group = answer["group"].text();
	if (!answer["block"].is_null())
		return "by the block of " + answer["block"]["network"].text();
	if (answer["verdict"].text() == "dropped_protocol")
		return "by its protocol";
	if (answer["verdict"].text() == "dropped_no_flow")
		return "because no inbound rule allows it";
	if (answer["verdict"].text() == "dropped_own_address")
		return "because no inbound rule or host service allows it";
	if (answer["dns"]["only_cause"].truth())
		return "by the DNS proxy";
	if (group.empty())
		return "before policy evaluation";
	const bool is_default_policy = group == "default";
	if (answer["verdict"].text() == "dropped_other_resolver")
		return "by dns.close in the configuration";
	if (is_default_policy && answer["verdict"].text().starts_with("dropped_"))
		return "by its direction, before any rule";
	if (group == "dns-intercept")
		return "by the dns section of the configuration";
	if (const std::string rule = answer["rule"].text(); !rule.empty())
		return text("by rule '", rule, "' of group '", group, '\'');
	return is_default_policy ? "by default_policy"
				 : text("by the default_action of group '", group, '\'');
}

// "  route       eth1 -> eth0, gateway 203.0.113.1, SNAT to 203.0.113.9"; "" when nothing of it is known.
std::string way_of(const Json &answer)
{
	if (answer["egress"].text().empty())
		return {};
	std::string out = text("  route       ", answer["ingress"].text(), " -> ", answer["egress"].text());
	if (const std::string gateway = answer["gateway"].text(); !gateway.empty())
		out += text(", gateway ", gateway);
	if (const std::string address = answer["external_address"].text(); !address.empty())
		out += text(", SNAT to ", address);
	return out + '\n';
}

std::string inspection_of(const Json &question, const Json &inspection)
{
	if (inspection.is_null())
		return {};
	std::string out = "  inspection  ";
	if (!inspection["intercepted"].truth())
		out += "the handshake decides, and nothing is decrypted";
	else if (question["method"].text().empty())
		out += "the proxy decides on each request: give --to a URL to evaluate one";
	else
		out += "the proxy reads the request";
	if (const std::string reason = inspection["reason"].text(); !reason.empty())
		out += "; " + reason;
	if (inspection["needs_certificate"].truth())
		out += "; this assumes that the server's certificate matches";
	if (inspection["needs_response"].truth())
		out += "; the response headers must pass too";
	for (const Json &rule : inspection["injections"].items())
		out += "; the injection rule " + rule.text() + " replaces its placeholder";
	return out + '\n';
}

std::string set_line_of(const Json &match)
{
	const std::string set = match["set"].text(), expires = match["expires"].text();
	return text("  set         ", set, set.empty() ? "" : ": ", match["side"].text(), " matches ",
		    match["entry"].text(), ", from ", match["origin"].text(),
		    expires.empty() ? "" : ", until ", expires, '\n');
}

} // namespace

std::string render_explanation(const Json &question, const Json &answer, const Style &style)
{
	if (style.format != Format::table)
		return structured(answer, style.format);
	std::string out = question_words(question) + '\n';
	const bool lacks_address = answer["verdict"].text() == "no_address";
	if (!answer["allowed"].truth() && answer["policy_allows"].truth())
		out += text(red(lacks_address ? "NO ADDRESS" : "DROPPED", style), ": ", answer["why"].text(),
			    "\n  the policy allows it, ", decided_by(answer), '\n');
	else
		out += text(answer["allowed"].truth()
				    ? green("ALLOWED", style)
				    : red(answer["rejected"].truth() ? "REJECTED" : "DENIED", style),
			    ' ', decided_by(answer), '\n');
	if (answer["mode"].text() == "audited")
		out += "  audit mode: the policy would deny this, but the denial is only reported\n";
	if (!answer["audit"].text().empty())
		out += text("  an audit-mode rule would deny it: ", answer["audit"].text(), '\n');
	if (!lacks_address)
		out += text("  verdict     ", answer["verdict"].text(), " (", answer["why"].text(), ")\n");
	if (const Json &expired = answer["expired_rule"]; !expired.is_null())
		out += text("  expired     rule '", expired["rule"].text(), "' of group '",
			    expired["group"].text(), "' would ", expired["action"].text(),
			    " this, but expired at ", expired["expired_at"].text(), '\n');
	if (const std::string target = answer["forward_to"].text(); !target.empty())
		out += text("  forward to  ", target, '\n');
	out += inspection_of(question, answer["inspection"]);
	for (const Json &match : answer["sets"].items())
		out += set_line_of(match);
	if (const Json &block = answer["block"]; !block.is_null())
		out += text("  block       set by ", block["by"].text(), ", until ", block["until"].text(),
			    block["reason"].text().empty() ? "" : ": ", block["reason"].text(), '\n');
	if (const Json &dns = answer["dns"]; !dns["response"].text().empty())
		out += text("  DNS         ",
			    dns[dns["address"].text().empty() ? "response" : "address"].text(), " (",
			    dns["why"].text(), ")\n");
	out += answer["generation"].number() == 0
		       ? "  generation  none\n"
		       : text("  generation  ", answer["generation"].number(), '\n');
	if (answer["revision"].number() != 0)
		out += text("  revision    ", answer["revision"].number(), '\n');
	for (const Json &grant : answer["grants"].items())
		out += text("  name        ", grant["hostname"].text(), ", resolved ",
			    grant["answered_at"].text(), ", until ", grant["until"].text(),
			    grant["in_use"].truth() ? " or until its last flow ends\n" : "\n");
	for (const Json &grant : answer["expired_grants"].items())
		out += text("  expired     ", grant["hostname"].text(), ", resolved ",
			    grant["answered_at"].text(), ": the client must resolve it again\n");
	if (const std::string hint = answer["hint"].text(); !hint.empty())
		out += text("  hint        ", hint, '\n');
	return out + way_of(answer);
}

std::string render_grants(const Json &grants, std::string_view none, const Style &style)
{
	const std::vector<Column> columns = {{"NAME", "hostname"},      {"ADDRESS", "address"},
					     {"GROUP", "source_group"}, {"ANSWERED", "answered_at"},
					     {"UNTIL", "until"},        {"IN USE", "in_use"}};
	return listed(grants, columns, none, style);
}

std::string render_name(const Json &answer, const Style &style)
{
	if (style.format != Format::table)
		return structured(answer, style.format);
	std::string out = text(answer["hostname"].text(), '\n',
			       answer["allowed"].truth() ? green("ALLOWED", style) : red("DENIED", style),
			       "\n  ", answer["why"].text(), '\n');
	if (answer["audited"].truth())
		out += "  audit mode: the policy would deny this, but the denial is only reported\n";
	for (const Json &alias : answer["aliases"].items())
		out += text("  alias       ", alias.text(), '\n');
	std::string response = answer["response"].text();
	for (const Json &address : answer["addresses"].items())
		response += ' ' + address.text();
	if (!response.empty())
		out += text("  response    ", response, '\n');
	if (!answer["served"].truth())
		out += "  the DNS proxy is disabled on this node: dns.upstreams is not set\n";
	return out + (answer["allowed"].truth()
			      ? render_grants(answer["grants"], "  no active grants for this name", style)
			      : "");
}

} // namespace neuwerk::cli
