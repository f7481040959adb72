// neuwerkctl block, unblock, blocks: addresses that no packet comes from or goes to, for a time.
#include "nouns.h"

namespace neuwerk::cli {

std::vector<Command> block_commands()
{
	const Option address{.name = "ADDRESS", .help = "an IPv4 address or network", .required = true};
	const auto list = [](Session &session) {
		return session.show("/api/v1/blocks", as_list(session.style,
							      {{"NETWORK", "network"},
							       {"UNTIL", "until"},
							       {"BY", "by"},
							       {"REASON", "reason"},
							       {"EXEMPT", "exempt"}},
							      "nothing is blocked"));
	};
	return {
		{.words = "block",
		 .help = "drop all packets from and to an address for a time, on every node",
		 .options = {address,
			     {.name = "--for",
			      .value = "DURATION",
			      .help = "then it ends by itself; at most 24h",
			      .required = true},
			     {.name = "--reason", .value = "TEXT", .help = "for who finds it later"},
			     fabric_option("only in this one")},
		 .run =
			 [](Session &session) {
				 return emit_event(session, "block.ip", session.words.get("ADDRESS"),
						   session.words.get("--reason"));
			 },
		 .check = check_for},
		{.words = "unblock",
		 .help = "end a block now",
		 .options = {address, fabric_option("only in this one")},
		 .run =
			 [](Session &session) {
				 return emit_event(session, "unblock.ip", session.words.get("ADDRESS"), "");
			 }},
		{.words = "blocks", .help = "the blocks that are in force", .run = list},
	};
}

} // namespace neuwerk::cli
