// Explains packets, and compares and tests documents, for the policy routes.
#pragma once

#include "features/dns/name_lookup.h"
#include "features/explain/expired_rules.h"
#include "features/status/node_monitor.h"

namespace neuwerk::daemon {

class NamedSets;

class NodePolicyQueries : public api::PolicyQueries {
public:
	NodePolicyQueries(NodeMonitor &node, const Clock &clock, const NameLookup *dns,
			  const NamedSets *sets = nullptr)
	    : node_(node), clock_(clock), dns_(dns), sets_(sets)
	{
	}

	Result<std::string> explain(const std::string &request) override;
	Result<std::string> diff_policies(const std::string &from, const std::string &to) override;
	Result<std::string> test_policy(const std::string &document) override;

protected:
	std::function<bool()> lacks_ca_ = [] { return false; };
	// Warns of the secrets and feeds that a policy needs, and that are missing or empty.
	std::function<std::vector<std::string>(const model::Policy &)> missing_inputs_ = [](const auto &) {
		return std::vector<std::string>();
	};

private:
	[[nodiscard]] std::vector<std::string> warnings_about(const NodeMonitor::Draft &draft) const;

	NodeMonitor &node_;
	const Clock &clock_;
	const NameLookup *dns_;
	const NamedSets *sets_;
	ExpiredRules expired_rules_{node_};
};

} // namespace neuwerk::daemon
