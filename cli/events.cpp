// neuwerkctl events: what happens, as it happens.
#include "base/address.h"
#include "base/text.h"
#include "client/client.h"
#include "nouns.h"

namespace neuwerk::cli {

namespace {

constexpr std::uint32_t no_rule = 0xffffffff;

std::string decided_by(const Json &event)
{
	if (event["group_name"].text().empty())
		return {};
	std::string words = text("  by ", event["group_name"].text());
	if (!event["rule_name"].text().empty())
		words += '/' + event["rule_name"].text();
	else if (event["rule"].number() != no_rule)
		words += text("/rule ", event["rule"].number());
	return words;
}

// ICMP has no ports.
std::string endpoint(const Json &address, const Json &port)
{
	return port.number() == 0 ? address.text() : with_port(address.text(), port.number());
}

} // namespace

std::optional<Json> read_event(const StreamEvent &event, const Session &session)
{
	auto json = Json::parse(event.data);
	if (!json)
		return std::nullopt;
	if (session.is_table() && (*json)["time"].text().empty()) // of an older neuwerkd
		json->set("time", format_time(session.world.now_s()));
	return std::move(*json);
}

std::string render_event(const Json &event, const Style &style)
{
	if (style.format == Format::yaml)
		return "---\n" + structured(event, Format::yaml);
	if (style.format != Format::table)
		return structured(event, Format::jsonl); // a stream has no closing bracket
	std::string line;
	if (event["lost"].number() > 0)
		line += red(text("(", event["lost"].number(), " events lost)"), style) + '\n';
	if (const std::string time = event["time"].text(); !time.empty())
		line += time + "  ";
	const std::string kind = event["kind"].text();
	const bool is_denial = kind == "denied" || kind == "flow_denied";
	line += is_denial ? red(kind, style) : kind;
	const std::string protocol = protocol_name(event["protocol"]);
	line += text("  ", protocol, ' ', endpoint(event["source_address"], event["source_port"]), " -> ",
		     endpoint(event["destination_address"], event["destination_port"]));
	if (protocol.starts_with("icmp") && event["icmp_type"].number() != 0)
		line += text(" type ", event["icmp_type"].number(), " code ", event["icmp_code"].number());
	if (event["external_port"].number() != 0)
		line += text("  as port ", event["external_port"].number());
	line += decided_by(event);
	if (kind == "name_mismatch")
		line += text("  '", event["server_name"].text(), "'  ", event["verdict"].text());
	if (is_denial && !event["verdict"].text().empty())
		line += "  " + event["verdict"].text();
	if (const std::string reason = event["reason"].text(); !reason.empty() && reason != "none")
		line += "  " + reason;
	return line + text("  (generation ", event["generation"].number(), ")\n");
}

std::vector<Command> events_commands()
{
	return {
		{.words = "events",
		 .help = "Stream denials and flow events",
		 .options = {count_option()},
		 .run =
			 [](Session &session) {
				 return session.follow("/api/v1/events", [&](const StreamEvent &event) {
					 const auto json = read_event(event, session);
					 return json ? render_event(*json, session.style) : std::string();
				 });
			 }},
	};
}

} // namespace neuwerk::cli
