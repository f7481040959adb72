// Implements `neuwerkctl node take-over`, which chooses the records to keep when a host that has its own
// joins a cluster.
#include "neuwerkd.h"

#include "nouns.h"

namespace neuwerk::cli {

std::vector<Command> take_over_commands()
{
	std::vector<Option> options = neuwerkd_options({"--cluster-data-dir"});
	options.push_back(
		{.name = "CHOICE",
		 .help = "Whose data to use (`cluster` joins and renames local data; `mine` does not join)",
		 .required = true,
		 .choices = {"cluster", "mine"}});
	return {{.words = "node take-over",
		 .help = "Choose between local and cluster data before this node joins",
		 .options = std::move(options),
		 .run =
			 [](Session &session) {
				 return become_neuwerkd(session,
							{"node", "take-over", session.words.get("CHOICE")});
			 },
		 .offline = true}};
}

} // namespace neuwerk::cli
