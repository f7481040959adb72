// Filters and prints the events of the API.
#pragma once

#include "base/ip.h"
#include "client/output.h"

namespace neuwerk::cli {

// An event must match one item of each list that is not empty.
struct EventFilter {
	std::vector<Network> sources, destinations;
	std::vector<std::string> names, groups, ports;
	bool only_denials = false;

	[[nodiscard]] bool matches(const Json &event) const;
};

[[nodiscard]] std::string render_event(const Json &event, const Style &style);

} // namespace neuwerk::cli
