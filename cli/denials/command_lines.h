// Finds the port of a denied lookup in the command lines of the programs that have resolved names.
#pragma once

#include "denials/destinations.h"

namespace neuwerk::cli {

using CommandLine = std::vector<std::string>;

// Returns the file name of the program.
[[nodiscard]] std::string program_of(const CommandLine &line);

// Returns each service of `host` that the line names. Ports 80 and 443, and a mention without a port, give
// the host alone.
[[nodiscard]] Destinations services_in(const CommandLine &line, const std::string &host);

} // namespace neuwerk::cli
