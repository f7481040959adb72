// Reads the lines of hosts files and of dnsmasq, which publishers also mix into other lists.
#pragma once

#include "policy/sets/formats/collector.h"

#include <functional>

namespace neuwerk::feeds {

using TakeName = std::function<void(std::string_view name, bool is_exception)>;

// Returns `hosts` for names after an address that leads nowhere, `dnsmasq`, or nothing.
[[nodiscard]] std::optional<Format> resolver_syntax_of(std::string_view line);

// Reads a line of dnsmasq, or else an address followed by names.
void read_resolver_line(std::string_view line, Collector &collector, const TakeName &take);

} // namespace neuwerk::feeds
