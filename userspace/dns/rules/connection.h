// Predicts what happens when a client resolves a name and connects to it: for tests, explain and previews.
#pragma once

#include "dns/rules/rules.h"

namespace neuwerk::names {

// The grant sets that hold an address which the client got for this name.
[[nodiscard]] policy::IsGranted grants_for(const NameRules &rules, const Address &client,
					   std::string_view name,
					   std::span<const std::string_view> targets = {});
// Evaluates the packet only. The client has the address already.
[[nodiscard]] nw_decision walk(const policy::CompiledPolicy &policy, const NameRules &rules,
			       const model::Packet &packet, std::string_view name);
// Evaluates the query, and then the packet.
[[nodiscard]] nw_decision connect(const policy::CompiledPolicy &policy, const NameRules &rules,
				  const model::Packet &packet, std::string_view name);

[[nodiscard]] std::vector<policy::TestResult> run_all_tests(const model::Policy &policy,
							    const policy::CompiledPolicy &compiled);

} // namespace neuwerk::names
