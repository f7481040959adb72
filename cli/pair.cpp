// Implements `neuwerkctl pair`, which sets up and operates a failover pair.
#include "base/text.h"
#include "neuwerkd.h"
#include "nouns.h"

namespace neuwerk::cli {

namespace {

std::string pair_node_text(const Json &node)
{
	if (node.is_null())
		return "does not answer";
	return text("node ", node["node"].text(), ", ", node["role"].text(),
		    node["maintenance"].truth() ? ", in maintenance"
		    : node["ready"].truth()     ? ""
						: ", not ready");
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

Command pair_change(const std::string &verb, const char *help)
{
	return {.words = "pair " + verb, .help = help, .run = [verb](Session &session) {
			return session.send("POST", "/api/v1/pair/" + verb, {}, as_pair(session));
		}};
}

// As in userspace/daemon/neuwerkd_main.cpp.
std::vector<Option> pair_setup_options()
{
	return {{.name = "--node",
		 .value = "NUMBER",
		 .help = "1 for the preferred node, 2 for the other",
		 .max = 2,
		 .min = 1},
		{.name = "--peer", .value = "ADDRESS", .help = "Inside address of the other node"},
		{.name = "--inside-address",
		 .value = "ADDRESS",
		 .help = "Floating gateway address of the clients",
		 .repeated = true},
		{.name = "--outside-address",
		 .value = "ADDRESS",
		 .help = "Floating public address",
		 .repeated = true},
		{.name = "--key-file",
		 .value = "FILE",
		 .help = "Copy of the other node's key",
		 .is_file = true},
		{.name = "--sync-peer",
		 .value = "ADDRESS",
		 .help = "Address of the other node on a separate link for its state"},
		{.name = "--router-id",
		 .value = "NUMBER",
		 .help = "VRRP router id, unique in both networks",
		 .max = 255,
		 .min = 1},
		{.name = "--keepalived-config",
		 .value = "FILE",
		 .help = "Write keepalived's configuration to this path",
		 .is_file = true},
		{.name = "--replace", .help = "Replace a hand-written keepalived.conf and keep a copy"}};
}

} // namespace

std::string pair_lines(const Json &pair)
{
	if (pair.is_null())
		return "";
	return text("pair       this is ", pair_node_text(pair["self"]), "\npeer       ",
		    pair_node_text(pair["peer"]), "\nflows      ",
		    pair["in_sync"].truth() ? "in sync" : "not in sync", ", lag ", pair["lag_ms"].text(),
		    " ms\n");
}

std::vector<Command> pair_commands()
{
	return {setup_command({"pair", "setup"}, "Configure this host and keepalived as one node of a pair",
			      pair_setup_options()),
		{.words = "pair status",
		 .help = "Show the active node, the lag and differing settings",
		 .options = {watch_option()},
		 .run =
			 [](Session &session) {
				 return session.show_watched("/api/v1/pair", as_pair(session));
			 }},
		pair_change("handover", "Make the peer the active node, and put this node in maintenance"),
		pair_change("resume", "End the maintenance of this node")};
}

} // namespace neuwerk::cli
