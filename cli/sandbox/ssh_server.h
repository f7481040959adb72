// Asks OpenSSH which server a command line means, because its configuration can change the host and the port.
#pragma once

#include "sandbox/caller.h"
#include "sandbox/lookup_watch.h"

namespace neuwerk::cli {

// Runs a command as confined as the user's. The step runs in the child, as root.
using ConfinedRunner = std::function<Result<int>(const CommandLine &, const Step &)>;

// Returns the lines of the programs. That of ssh becomes `ssh ssh://HOST:PORT` if `ssh -G` answers.
[[nodiscard]] std::vector<CommandLine> with_ssh_servers(const std::vector<ResolvingProgram> &programs,
							const Caller &caller, const ConfinedRunner &run);

} // namespace neuwerk::cli
