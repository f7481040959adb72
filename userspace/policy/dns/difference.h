// Finds connections by name that two policies treat differently.
#pragma once

#include "policy/dns/rules.h"

namespace neuwerk::names {

struct PolicyView {
	const model::Policy &policy;
	const policy::CompiledPolicy &compiled;
	const NameRules &rules;
};

struct NamedExample : policy::Disagreement::Example {
	std::string hostname; // empty: the packet goes to an address
};

// Tries sample connections for each changed hostname rule. Returns one example for each pair of deciding
// rules. It can miss a difference that no sample shows.
[[nodiscard]] std::vector<NamedExample> differences(const PolicyView &from, const PolicyView &to,
						    std::size_t limit_count);

} // namespace neuwerk::names
