// neuwerkctl cluster info, preflight: how the cluster stands, and whether its listeners can be reached.
#include "nouns.h"

#include "base/address.h"
#include "base/text.h"

#include <algorithm>
#include <map>

namespace neuwerk::cli {

namespace {

constexpr std::uint64_t default_join_port = 9601;

std::string or_dash(std::string words)
{
	return words.empty() ? "-" : words;
}

// The API names nodes by decimal numbers of 39 digits; people know them by their UUIDs.
std::string uuid_of(const Json &info, const std::string &node_id)
{
	for (const Json &node : info["nodes"].items())
		if (node["node_id"].text() == node_id)
			return node["uuid"].text();
	return node_id;
}

std::string availability(const Json &info, const Style &style)
{
	if (info["ha"].text() == "read-only-safe")
		return "no: the data is replicated, but writes need every connected voter";
	return info["ha"].truth() ? green("yes", style) : red("no", style);
}

std::string survival(const Json &info, const Style &style)
{
	const std::string count = info["losses_survived"].text();
	return text("survives   ",
		    count == "0" ? red("no further loss", style) : text("the loss of ", count, " more"),
		    count == "0"   ? ""
		    : count == "1" ? " voter"
				   : " voters",
		    '\n');
}

std::string heading(const Json &info, const Style &style)
{
	const std::string leader = info["leader"].text();
	std::string out =
		text("cluster    ", info["cluster_id"].text(), ", epoch ", info["epoch"].text(), '\n');
	out += text("this node  ", uuid_of(info, info["self"].text()), '\n');
	out += text("leader     ", leader.empty() ? red("none known", style) : uuid_of(info, leader), '\n');
	out += text("term       ", info["term"].text(), '\n');
	out += text("index      ", info["last_index"].text(), ", committed ", info["commit_index"].text(),
		    ", applied here ", info["applied_index"].text(), '\n');
	out += text("quorum     ", info["quorum"].text(), " needed, ", info["voters_connected"].text(),
		    " of ", info["voter_count"].text(), " voters connected\n");
	out += text("ha         ", availability(info, style), '\n') + survival(info, style);
	if (!info["plan"].is_null())
		out += text("plan       ", info["plan"].text(), '\n');
	return out;
}

// From the middle one of all members.
std::string clock_of(const Json &node)
{
	return node["clock_offset_ms"].is_null() ? "-" : text(node["clock_offset_ms"].text(), " ms");
}

// The revision that the node enforces; red where the cluster has a newer one.
std::string policy_of(const Json &node, const Json &info, const Style &style)
{
	const std::string revision = node["dataplane_applied_rev"].text();
	const bool is_newest = revision == info["policy_revision"].text();
	return is_newest ? or_dash(revision) : red(or_dash(revision), style);
}

// Returns one line for each version.
std::string versions(const Json &info)
{
	std::map<std::string, std::string> nodes;
	for (const Json &node : info["nodes"].items())
		nodes[node["version"].text()] += ' ' + node["uuid"].text();
	std::string lines;
	for (const auto &[version, uuids] : nodes)
		if (!version.empty())
			lines += text("version    ", version, " on", nodes.size() == 1 ? " all nodes" : uuids,
				      '\n');
	return lines;
}

// Returns a line for each member that is drained, and for each Raft member that is unreachable.
std::string absences(const Json &info)
{
	std::map<std::string, std::string> drained; // by UUID
	std::string lines;
	const auto add = [&](const Json &member) {
		const std::string name = member[member["name"].is_null() ? "uuid" : "name"].text();
		if (member["drained"].truth())
			drained[member["uuid"].text()] = name;
		if (!member["away_ms"].is_null())
			lines += text("away       ", name, ", for at least ",
				      member["away_ms"].number() / 1000, " s\n");
	};
	std::ranges::for_each(info["nodes"].items(), add);
	for (const Json &fabric : info["fabrics"].items())
		std::ranges::for_each(fabric["members"].items(), add);
	for (const auto &[uuid, name] : drained)
		lines += text("drained    ", name, '\n');
	return lines;
}

std::string render_info(const Json &info, const Style &style)
{
	if (style.format != Format::table)
		return structured(info, style.format);
	Table table({"NODE", "ROLE", "VOTER", "STATUS", "ENDPOINT", "MATCHED", "LAG", "POLICY REV",
		     "CONNECTED", "CLOCK", "CERTIFICATE ENDS", "NAME"});
	std::string faults = pair_lines(info["pair"]) + absences(info);
	for (const Json &warning : info["warnings"].items())
		faults += text("warning    ", warning.text(), '\n');
	const std::string fabrics = info["fabrics"].is_null() ? "" : render_fabric_members(info["fabrics"]);
	if (info["cluster_id"].is_null())
		return records_line(info["records"]) + faults + fabrics;
	for (const Json &node : info["nodes"].items()) {
		table.add({node["uuid"].text(), node["role"].text(), node["is_voter"].truth() ? "yes" : "no",
			   node["status"].text(), node["endpoint"].text(),
			   or_dash(node["matched_index"].text()), or_dash(node["lag_entries"].text()),
			   policy_of(node, info, style), node["connected"].truth() ? "yes" : "no",
			   clock_of(node), or_dash(node["certificate_expires_at"].text()),
			   or_dash(node["name"].text())});
		if (!node["last_error"].is_null())
			faults += text("link       ", node["uuid"].text(), ": ", node["last_error"].text(),
				       '\n');
		if (!node["policy_fault"].is_null())
			faults += text("policy     ", node["uuid"].text(), ": ", node["policy_fault"].text(),
				       '\n');
	}
	for (const Json &node : info["removed"].items())
		faults += text("removed    ", node.text(), '\n');
	return text(heading(info, style), versions(info), faults, '\n', table.text(),
		    fabrics.empty() ? "" : "\n", fabrics);
}

// By the stream of pictures; where there is none (--cluster-addr) or it ends, by asking.
Result<> watch_info(const Session &session, const Session::Render &render)
{
	if (session.words.has("--watch"))
		(void)session.client().stream(
			"/api/v1/cluster/info/stream", [] {},
			[&](const StreamEvent &event) {
				if (const auto info = Json::parse(event.data);
				    info && !(*info)["nodes"].is_null())
					session.redraw(render(*info));
				return true;
			});
	return session.show_watched("/api/v1/cluster/info", render);
}

struct Listener {
	std::string node; // empty: not known yet
	std::string name;
	std::string endpoint;
	bool is_of_fabric = false;
	std::optional<bool> answers_udp = {}; // Only neuwerkd has the key to ping over UDP.
};

struct HostPort {
	std::string host; // with its brackets
	std::uint64_t port;
};

Result<HostPort> split(const std::string &endpoint, std::uint64_t port_otherwise)
{
	const auto colon = endpoint.rfind(':');
	const auto bracket = endpoint.rfind(']');
	if (colon == std::string::npos || (bracket != std::string::npos && colon < bracket))
		return HostPort{endpoint, port_otherwise};
	const auto port = parse_number(endpoint.substr(colon + 1), 65535);
	if (!port || *port == 0 || colon == 0)
		return fail(ErrorKind::invalid_argument,
			    text('\'', endpoint, "' is not an address and port such as 10.0.0.1:9601"));
	return HostPort{endpoint.substr(0, colon), *port};
}

// A number option, or `otherwise`.
std::uint64_t port_of(const Words &words, const char *option, std::uint64_t otherwise)
{
	return words.has(option) ? std::stoull(words.get(option)) : otherwise;
}

Result<std::vector<Listener>> listeners_of_seed(const Words &words)
{
	const auto seed = split(words.get("--seed"), default_join_port);
	if (!seed)
		return std::unexpected(seed.error());
	const std::uint64_t cluster_port = port_of(words, "--cluster-port", seed->port - 1);
	return std::vector<Listener>{{"", "cluster", text(seed->host, ':', cluster_port)},
				     {"", "join", text(seed->host, ':', seed->port)}};
}

// It includes the configured peers that never became members.
void add_fabric_listeners(const Json &fabric, std::vector<Listener> &listeners)
{
	const std::string prefix = text("fabric ", fabric["name"].text(), ' ');
	const auto add = [&](const std::string &node, const Json &list) {
		for (const Json &each : list.items())
			if (std::ranges::count(listeners, each["endpoint"].text(), &Listener::endpoint) == 0)
				listeners.push_back(
					{node, prefix + each["name"].text(), each["endpoint"].text(), true});
	};
	for (const Json &member : fabric["members"].items()) {
		add(member["name"].text(), member["listeners"]);
		if (!member["answers_udp"].is_null() && member["state"].text() == "alive")
			listeners.push_back({member["name"].text(), prefix + "udp", member["endpoint"].text(),
					     true, member["answers_udp"].truth()});
	}
	add("", fabric["seeds"]);
}

Result<std::vector<Listener>> listeners_of_members(const Session &session)
{
	const auto answer = session.client().get("/api/v1/cluster/info");
	if (!answer)
		return std::unexpected(answer.error());
	std::vector<Listener> listeners;
	for (const Json &node : answer->json["nodes"].items()) {
		const std::string endpoint = node["endpoint"].text();
		const auto parts = split(endpoint, 0);
		if (!parts || parts->port == 0)
			return fail(ErrorKind::internal, text("node ", node["uuid"].text(),
							      ": its endpoint is '", endpoint, '\''));
		const std::uint64_t join = port_of(session.words, "--join-port", parts->port + 1);
		const std::string told = session.words.has("--join-port") ? "" : node["join_endpoint"].text();
		listeners.push_back({node["uuid"].text(), "cluster", endpoint});
		listeners.push_back(
			{node["uuid"].text(), "join", told.empty() ? text(parts->host, ':', join) : told});
	}
	for (const Json &fabric : answer->json["fabrics"].items())
		add_fabric_listeners(fabric, listeners);
	return listeners;
}

// Returns the detail of the listener's row.
Result<std::string> probe(const Session &session, const Listener &listener)
{
	if (listener.answers_udp == true)
		return "it answers the pings of neuwerkd";
	if (listener.answers_udp)
		return fail(ErrorKind::unavailable, "it answers only over TCP: allow UDP, or set tcp_only");
	const auto reached = session.world.reach(listener.endpoint);
	if (!reached)
		return std::unexpected(reached.error());
	const std::string there = session.world.listener_at && !listener.is_of_fabric
					  ? session.world.listener_at(listener.endpoint)
					  : "";
	if (!there.empty() && there != listener.name)
		return fail(ErrorKind::unavailable,
			    text("this is the ", there, " listener; the ", listener.name,
				 " listener is the port ", there == "join" ? "before" : "after",
				 " it, by default"));
	return text(reached->count(), " us");
}

Result<> preflight(const Session &session)
{
	const auto listeners = session.words.has("--seed") ? listeners_of_seed(session.words)
							   : listeners_of_members(session);
	if (!listeners)
		return std::unexpected(listeners.error());
	Json::Array rows;
	std::size_t failed_count = 0;
	for (const Listener &listener : *listeners) {
		const auto detail = probe(session, listener);
		failed_count += detail ? 0 : 1;
		rows.push_back(Json::object({{"endpoint", listener.endpoint},
					     {"listener", listener.name},
					     {"node", listener.node},
					     {"state", detail ? "reachable" : "FAILS"},
					     {"detail", detail ? *detail : detail.error().what}}));
	}
	session.print(listed(rows,
			     {{"ENDPOINT", "endpoint"},
			      {"LISTENER", "listener"},
			      {"NODE", "node"},
			      {"STATE", "state"},
			      {"DETAIL", "detail"}},
			     "no members", session.style));
	if (failed_count == 0)
		return {};
	return fail(ErrorKind::unavailable, text("preflight: ", failed_count, " of ", listeners->size(),
						 " listeners cannot be reached from here: check for a "
						 "stopped node, a wrong bind address or a packet filter"));
}

Result<> check_preflight(const Words &words)
{
	if (words.has("--seed") && words.has("--join-port"))
		return fail(ErrorKind::invalid_argument, "--join-port and --seed are mutually exclusive");
	if (!words.has("--seed") && words.has("--cluster-port"))
		return fail(ErrorKind::invalid_argument, "--cluster-port is for --seed only");
	if (!words.has("--seed"))
		return {};
	const auto seed = split(words.get("--seed"), default_join_port);
	if (!seed)
		return fail(ErrorKind::invalid_argument, "--seed: " + seed.error().what);
	return {};
}

Result<> show_member_config(const Session &session)
{
	return session.show(
		"/api/v1/cluster/member-config?address=" + percent_encoded(session.words.get("ADDRESS")),
		[&](const Json &answer) {
			std::string lines;
			for (const Json &line : answer["lines"].items())
				lines += line.text() + '\n';
			return session.is_table() ? lines : structured(answer, session.style.format);
		});
}

} // namespace

std::vector<Handler> cluster_info_handlers()
{
	return {
		{.words = "cluster info",
		 .run =
			 [](Session &session) {
				 return watch_info(session, [&](const Json &info) {
					 return render_info(info, session.style);
				 });
			 }},
		{.words = "cluster member-config", .run = show_member_config},
		{.words = "cluster preflight", .run = preflight, .check = check_preflight},
	};
}

} // namespace neuwerk::cli
