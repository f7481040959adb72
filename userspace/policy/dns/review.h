// Warns about groups whose hostname rules or address families do not work as they read.
#pragma once

#include "policy/policy.h"

namespace neuwerk::names {

struct NodeFeatures {
	bool has_proxy, forwards_ipv6;
};
[[nodiscard]] std::vector<policy::Warning> review(const model::Policy &policy, NodeFeatures node);

} // namespace neuwerk::names
