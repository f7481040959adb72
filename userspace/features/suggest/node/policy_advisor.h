// Serves the routes that help to write a policy: the rule table, diagnostics, suggestions, proposals and
// merges.
#pragma once

#include "api/handling/services.h"
#include "controller/component/context.h"
#include "features/suggest/node/rule_index.h"

namespace neuwerk::daemon {

class Dns;
class Status;

class PolicyAdvisor final : public Component {
public:
	using Dependencies = Needs<Dns, Status>;
	PolicyAdvisor(Context &context, Dns &dns, Status &status)
	    : context_(context), dns_(dns), status_(status)
	{
	}

	Result<> start(Phase phase) override;
	void add_routes(api::Routes &routes, api::Services &services) override;

private:
	static constexpr Duration index_lifetime = std::chrono::minutes(5); // after its last use
	static constexpr Duration proposal_wait = std::chrono::seconds(10);

	[[nodiscard]] api::Response list_rules(api::Services &services, const api::Call &call);
	[[nodiscard]] api::Response list_presets(api::Services &services);
	[[nodiscard]] Result<boost::json::object> rule_page(api::Services &services, const api::Call &call,
							    const RuleIndex::Query &wanted);
	[[nodiscard]] Result<std::shared_ptr<const RuleIndex>> rule_index(api::Services &services);

	Context &context_;
	Dns &dns_;
	Status &status_;
	std::timed_mutex proposal_mutex_;
	std::mutex index_mutex_;
	std::shared_ptr<const RuleIndex> index_;
	std::string indexed_status_; // the policy status from which index_ was built
	Instant index_used_{};
};

} // namespace neuwerk::daemon
