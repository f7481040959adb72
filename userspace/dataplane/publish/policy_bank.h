// Writes a compiled policy into the inactive bank of the pinned maps.
#pragma once

#include "dataplane/maps/maps.h"
#include "policy/policy.h"

namespace neuwerk::dataplane {

// The policy must fit, and `generation` must follow the active one.
[[nodiscard]] Result<> fill_policy_bank(const PinnedMaps &maps, const policy::CompiledPolicy &policy,
					std::uint32_t generation);

} // namespace neuwerk::dataplane
