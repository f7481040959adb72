// Collects the handlers of all commands. cli/declarations has their options and their help.
#include "nouns.h"

#include <iterator>

namespace neuwerk::cli {

// For each NAME, one file defines NAME_handlers().
// clang-format off
#define NW_HANDLER_LISTS(X) \
	X(status) X(run) X(policy) X(policy_rule) X(policy_suggest) X(policy_review) X(explain) X(dns) X(feed) X(feed_preview) \
	X(threat) X(flow) X(counters) X(capture) X(history) X(clients) \
	X(events) X(audit) X(auth) X(rotate) X(sessions) X(service_account) X(settings) X(intercept_ca) X(integration) X(sso) X(cluster) \
	X(cluster_info) X(leaderless) X(cluster_token) X(backup) X(cluster_ca) X(nodes) X(config_push) \
	X(neuwerkd) X(sysdump) X(fabric) X(block) X(cache) X(secret) X(context) \
	X(policy_presets) X(pair) X(drain) X(logs) X(console) X(completion)
// clang-format on
#define NW_DECLARE_HANDLERS(name) std::vector<Handler> name##_handlers();
NW_HANDLER_LISTS(NW_DECLARE_HANDLERS)

std::vector<Handler> all_handlers()
{
	std::vector<Handler> all;
#define NW_ADD_HANDLERS(name) std::ranges::move(name##_handlers(), std::back_inserter(all));
	NW_HANDLER_LISTS(NW_ADD_HANDLERS)
	return all;
}

} // namespace neuwerk::cli
