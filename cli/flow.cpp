// neuwerkctl flow, nat: who talks to whom, and as whom.
#include "base/address.h"
#include "base/text.h"
#include "client/client.h"
#include "nouns.h"

namespace neuwerk::cli {

namespace {

// `end` is "inside", "external" or "remote". ESP and GRE have no ports.
std::string endpoint(const Json &flow, const std::string &end)
{
	const std::string protocol = protocol_name(flow["protocol"]), address = flow[end + "_address"].text();
	return protocol == "esp" || protocol == "gre" ? address
						      : with_port(address, flow[end + "_port"].number());
}

Result<> list_flows(const Session &session)
{
	Query query("/api/v1/flows");
	for (const auto &[option, key] : {std::pair{"--address", "address"},
					  {"--port", "port"},
					  {"--proto", "proto"},
					  {"--state", "state"},
					  {"--rule", "rule"}})
		for (const std::string &value : session.words.all(option))
			query.add(key, key == std::string_view("proto") ? protocol_for_api(value) : value);
	query.add("limit", session.words.get("--limit"));
	return session.show_watched(query.path(),
				    [&](const Json &flows) { return render_flows(flows, session.style); });
}

// Returns nothing for an empty list.
std::string nat_table(const Json &list, const std::vector<Column> &columns, const Style &style)
{
	return list.items().empty() ? "" : '\n' + listed(list, columns, "", style);
}

std::string render_nat(const Json &nat, const Style &style)
{
	if (style.format != Format::table)
		return structured(nat, style.format);
	std::string out = text("snat  ", nat["mode"].text());
	if (nat["mode"].text() != "none" && !nat["mapping"].is_null())
		out += text(" (ports ", nat["ports"].text(), ", mapping ", nat["mapping"].text(), ')');
	std::vector<Column> pool_columns{{"SEEN OUTSIDE AS", "external_address"},
					 {"FLOWS", "flows"},
					 {"PORTS TOWARDS EACH REMOTE", "ports_per_remote"}};
	if (std::ranges::any_of(nat["pools"].items(),
				[](const Json &pool) { return !pool["groups"].items().empty(); }))
		pool_columns.push_back({"GROUPS", "groups"});
	const Json &admission = nat["admission"];
	return out + '\n' + nat_table(nat["pools"], pool_columns, style) +
	       nat_table(admission["sources"], {{"TOP SOURCE", "address"}, {"FLOWS", "flows"}}, style) +
	       nat_table(admission["groups"], {{"TOP GROUP", "group_name"}, {"FLOWS", "flows"}}, style) +
	       nat_table(admission["throttled"],
			 {{"THROTTLED", "address"},
			  {"GROUP", "group_name"},
			  {"RESOURCE", "resource"},
			  {"LAST REMOTE", "remote"},
			  {"PACKETS", "packets"}},
			 style);
}

Result<> watch_flows(const Session &session)
{
	return session.follow("/api/v1/events", [&](const StreamEvent &event) {
		const auto json = Json::parse(event.data);
		if (!json || !(*json)["kind"].text().starts_with("flow_"))
			return std::string();
		return render_event(*json, session.style);
	});
}

} // namespace

std::string render_flows(const Json &flows, const Style &style)
{
	if (style.format != Format::table)
		return structured_list(flows.items(), style.format);
	if (flows.items().empty())
		return "no flows\n";
	std::vector<std::string> headings{"PROTO",     "INSIDE",   "SEEN OUTSIDE AS", "REMOTE",
					  "STATE",     "IDLE s",   "PACKETS OUT",     "PACKETS IN",
					  "BYTES OUT", "BYTES IN", "GENERATION"};
	const bool has_workloads = std::ranges::any_of(
		flows.items(), [](const Json &flow) { return !flow["workload"].text().empty(); });
	const bool has_directions = std::ranges::any_of(flows.items(), [](const Json &flow) {
		return !flow["direction"].text().empty() && flow["direction"].text() != "outbound";
	});
	if (has_directions)
		headings.emplace_back("DIRECTION");
	if (has_workloads)
		headings.emplace_back("WORKLOAD");
	Table table(std::move(headings));
	for (const Json &flow : flows.items()) {
		std::vector<std::string> row{
			protocol_name(flow["protocol"]),
			endpoint(flow, "inside"),
			flow["external_address"].text().empty() ? "(not translated)"
								: endpoint(flow, "external"),
			endpoint(flow, "remote"),
			flow["state"].text() + (flow["is_copy"].truth() ? " (copy)" : ""),
			flow["idle_seconds"].text(),
			flow["packets_out"].text(),
			flow["packets_in"].text(),
			flow["bytes_out"].text(),
			flow["bytes_in"].text(),
			flow["generation"].text()};
		if (has_directions)
			row.push_back(flow["direction"].text());
		if (has_workloads)
			row.push_back(flow["workload"].text());
		table.add(std::move(row));
	}
	return table.text();
}

std::vector<Handler> flow_handlers()
{
	return {
		{.words = "flow list", .run = list_flows},
		{.words = "flow watch", .run = watch_flows},
		{.words = "nat show",
		 .run =
			 [](Session &session) {
				 return session.show_watched("/api/v1/nat", [&](const Json &nat) {
					 return render_nat(nat, session.style);
				 });
			 }},
	};
}

} // namespace neuwerk::cli
