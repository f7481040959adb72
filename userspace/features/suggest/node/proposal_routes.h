// Declares the handlers that return the policy document with new rules. They change nothing.
#pragma once

#include "features/dns/dns.h"
#include "features/status/status.h"
#include "features/suggest/node/rule_index.h"

namespace neuwerk::daemon {

struct ProposalDependencies {
	api::Services &services;
	Status &status;
	const NameLookup &dns;
	std::function<Result<boost::json::object>(const api::Call &, const RuleIndex::Query &)> rule_page;
};

[[nodiscard]] api::Response suggest_rules(const ProposalDependencies &deps, const api::Call &call);
[[nodiscard]] api::Response propose_rule(const ProposalDependencies &deps, const api::Call &call);

} // namespace neuwerk::daemon
