// Reports what a policy would change, and whether its tests pass. The reports are JSON.
#pragma once

#include "controller/policy/ending_flows.h"
#include "policy/dns/difference.h"
#include "policy/sets/lists/lists.h"

namespace neuwerk::daemon {

inline constexpr std::size_t diff_example_limit_count = 20;

// `nothing` is a policy that denies all packets.
[[nodiscard]] std::string difference_report(const names::PolicyView &from, const names::PolicyView &to,
					    const policy::CompiledPolicy &nothing,
					    const Result<EndingFlows> &flows, const sets::Lists &feeds,
					    const std::vector<std::string> &warnings);
[[nodiscard]] std::string test_report(const model::Policy &policy, const policy::CompiledPolicy &compiled);

} // namespace neuwerk::daemon
