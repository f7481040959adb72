// Implements `neuwerkctl block`, `unblock` and `blocks`. A block drops all packets from and to an address for
// a limited time.
#include "nouns.h"

namespace neuwerk::cli {

std::vector<Command> block_commands()
{
	const Option address{.name = "ADDRESS", .help = "IPv4 or IPv6 address or network", .required = true};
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
		 .help = "Temporarily block all traffic to and from an address",
		 .options = {address,
			     {.name = "--for",
			      .value = "DURATION",
			      .help = "Duration of the block, at most 24h",
			      .required = true},
			     {.name = "--reason",
			      .value = "TEXT",
			      .help = "Reason, shown by `blocks` (default: that of the active block)"},
			     fabric_option("Send to this fabric only (default all)")},
		 .run =
			 [](Session &session) {
				 return emit_event(session, "block.ip", session.words.get("ADDRESS"),
						   session.words.get("--reason"));
			 },
		 .check = check_for},
		{.words = "unblock",
		 .help = "Remove a block",
		 .options = {address, fabric_option("Send to this fabric only (default all)")},
		 .run =
			 [](Session &session) {
				 return emit_event(session, "unblock.ip", session.words.get("ADDRESS"), "");
			 }},
		{.words = "blocks", .help = "List the active blocks", .run = list},
	};
}

} // namespace neuwerk::cli
