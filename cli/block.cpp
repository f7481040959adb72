// Implements `neuwerkctl block`, `unblock` and `blocks`. A block drops all packets from and to an address for
// a limited time.
#include "nouns.h"

namespace neuwerk::cli {

std::vector<Handler> block_handlers()
{
	const auto list = [](Session &session) {
		return session.show("/api/v1/blocks", as_list(session.style,
							      {{"NETWORK", "network"},
							       {"UNTIL", "until"},
							       {"BY", "by"},
							       {"REASON", "reason"},
							       {"EXEMPT", "exempt"},
							       {"ALSO COVERS", "also_covers"}},
							      "nothing is blocked"));
	};
	return {
		{.words = "block",
		 .run =
			 [](Session &session) {
				 return emit_event(session, "block.ip", session.words.get("ADDRESS"),
						   session.words.get("--reason"));
			 },
		 .check = check_for},
		{.words = "unblock",
		 .run =
			 [](Session &session) {
				 return emit_event(session, "unblock.ip", session.words.get("ADDRESS"), "");
			 }},
		{.words = "blocks", .run = list},
	};
}

} // namespace neuwerk::cli
