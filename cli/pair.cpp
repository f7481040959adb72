// Implements `neuwerkctl pair`, which sets up and operates a failover pair.
#include "base/text.h"
#include "neuwerkd.h"
#include "nouns.h"

namespace neuwerk::cli {

namespace {

constexpr std::chrono::seconds pair_change_timeout{40}; // A handover waits for the routes of a cloud.

std::string pair_node_text(const Json &node)
{
	if (node.is_null())
		return "does not answer";
	return text("node ", node["node"].text(), ", ", node["role"].text(),
		    node["maintenance"].truth() ? ", in maintenance"
		    : node["ready"].truth()     ? ""
						: ", not ready",
		    node["keepalived"].text() == "running" ? ", priority " + node["priority"].text() : "");
}

std::string resource_state_text(const Json &resource)
{
	const std::string state = resource["state"].text(), target = resource["target"].text();
	const std::string named = target.empty() ? "" : text(" (", target, ')');
	if (state == "here")
		return "at this node" + named;
	if (state == "moving")
		return "moving to this node" + named;
	if (state == "elsewhere")
		return text(target.empty() ? "not at this node" : "at " + target,
			    resource["permitted"].truth() ? ", this node may move it" : "");
	return state == "blackhole" ? "black hole" + named : state;
}

std::string takeover_lines(const Json &takeover)
{
	std::string lines;
	for (const Json &resource : takeover["resources"].items()) {
		const std::string kind = resource["kind"].text();
		const bool is_stale = resource["stale"].truth() && resource["state"].text() != "unknown";
		lines += text(kind.ends_with("address") ? "address    " : "route      ",
			      resource["name"].text(), ": ", resource_state_text(resource),
			      is_stale ? ", as last known" : "", '\n');
	}
	if (const Json &error = takeover["last_error"]; !error.is_null())
		lines += text("last error ", error["time"].text(), ' ', error["message"].text(), '\n');
	return lines;
}

Session::Render as_pair(const Session &session)
{
	return [&session](const Json &pair) {
		std::string lines = pair_lines(pair);
		for (const Json &warning : pair["warnings"].items())
			lines += text("warning    ", warning.text(), '\n');
		return session.is_table() ? lines : structured(pair, session.style.format);
	};
}

Handler pair_change(const std::string &verb)
{
	return {.words = "pair " + verb, .run = [verb](Session &session) {
			return session.client()
				.send({.method = "POST",
				       .path = "/api/v1/pair/" + verb,
				       .patience = pair_change_timeout})
				.transform([&](const Answer &answer) {
					session.print(as_pair(session)(answer.json));
				});
		}};
}

// Forgets the peer, so that it no longer counts as a member.
Result<> replace_peer(const Session &session)
{
	const auto pair = NW_TRY(session.client().get("/api/v1/pair"));
	const Json &now = pair.json;
	if (!now["peer"].is_null())
		return fail(ErrorKind::conflict,
			    "the peer is running: run `neuwerkctl pair handover` there, and turn it off");
	// A Raft member or a data plane has no such list, and a repeated command finds no entry.
	const auto records = session.client().get("/api/v1/cluster/records");
	const Json members = records ? records->json["members"] : Json();
	for (const Json &member : members.items())
		if (member["endpoint"].text() == now["peer_endpoint"].text())
			NW_TRY(session.client().send({.method = "DELETE",
						      .path = "/api/v1/cluster/records/members/" +
							      percent_encoded(member["id"].text())}));
	session.done(text("On the new machine:\n"
			  "1. Configure the addresses and the data ports of the old one.\n"
			  "2. Copy secrets/pair from this node's configuration directory to pair.key.\n3. ",
			  now["peer_setup"].text(),
			  "\n4. systemctl enable keepalived && systemctl restart neuwerkd keepalived\n"
			  "The policy of this node stays."),
		     Json::object({{"peer_setup", now["peer_setup"].text()}}));
	return {};
}

} // namespace

std::string pair_lines(const Json &pair)
{
	if (pair.is_null())
		return "";
	return text("pair       this is ", pair_node_text(pair["self"]), "\npeer       ",
		    pair_node_text(pair["peer"]), "\nflows      ",
		    pair["in_sync"].truth() ? "in sync" : "not in sync", ", lag ", pair["lag_ms"].text(),
		    " ms\n", takeover_lines(pair["takeover"]));
}

std::vector<Handler> pair_handlers()
{
	return {setup_handler({"pair", "setup"}),
		{.words = "pair status",
		 .run =
			 [](Session &session) {
				 return session.show_watched("/api/v1/pair", as_pair(session));
			 }},
		pair_change("handover"),
		pair_change("resume"),
		{.words = "pair replace", .run = replace_peer},
		setup_handler({"pair", "end"})};
}

} // namespace neuwerk::cli
