// Commands that neuwerkd itself carries out on this host, since it alone knows its configuration.
#pragma once

#include "parser/command.h"

#include <string>
#include <vector>

namespace neuwerk::cli {

// --config, and the flags of the cluster that `names` lists; empty: all of them.
[[nodiscard]] std::vector<Option> neuwerkd_options(const std::vector<std::string> &names = {});

// Becomes `neuwerkd <words> --option value …` with the options above that the command line gave.
[[nodiscard]] Result<> become_neuwerkd(const Session &session, std::vector<std::string> words);
// Returns an offline command that passes `options` and --config to `neuwerkd <words>`.
[[nodiscard]] Command setup_command(const std::vector<std::string> &words, std::string help,
				    const std::vector<Option> &options);

} // namespace neuwerk::cli
