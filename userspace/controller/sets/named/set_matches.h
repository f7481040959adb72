// Finds the entries of sets that made a group or a rule match, for `explain`.
#pragma once

#include "controller/sets/named/named_sets.h"

namespace neuwerk::daemon {

// An entry by which a packet is in a set of the deciding group or rule.
struct SetMatch {
	std::string set;  // its id; empty for a threat feed or a Kubernetes source
	std::string side; // source or destination
	std::string entry;
	std::string origin; // for people
	std::int64_t expires_s = model::never_s;
};

// `name` is the hostname of the destination, and may be empty. `group` and `rule` are the ids that have
// decided.
[[nodiscard]] std::vector<SetMatch> set_matches(const NamedSets &sets, const model::Packet &packet,
						std::string_view name, std::string_view group,
						std::string_view rule);

} // namespace neuwerk::daemon
