// Chooses the last place in a policy at which an allow rule still decides a connection.
#pragma once

#include "features/suggest/plan.h"

namespace neuwerk::suggest {

struct Placement {
	Place place;
	std::string overridden = {}; // "group/rule" of a deny rule that gets an exception
	std::string obstacle = {};   // why no rule should be added; empty: nothing prevents it
};

[[nodiscard]] Placement place_rule(const Evaluator &current, const Connection &connection,
				   const Options &options);

// A group that is created for one client has this id, perhaps with a further number.
[[nodiscard]] std::string client_group_id(const Address &client);

} // namespace neuwerk::suggest
