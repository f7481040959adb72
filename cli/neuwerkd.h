// Commands that neuwerkd itself carries out on this host, since it alone knows its configuration.
#pragma once

#include "parser/command.h"

#include <string>
#include <vector>

namespace neuwerk::cli {

// Becomes `neuwerkd <words> --option value …` with those options of `config check` that the command line
// gave.
[[nodiscard]] Result<> become_neuwerkd(const Session &session, std::vector<std::string> words);
// Returns an offline handler that passes all options of its command to `neuwerkd <words>`.
[[nodiscard]] Handler setup_handler(const std::vector<std::string> &words);

} // namespace neuwerk::cli
