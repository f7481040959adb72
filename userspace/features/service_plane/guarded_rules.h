// Recognises the connections that an HTTP rule has refused because their address had no DNS grant.
#pragma once

#include "dataplane/events/traffic_event.h"
#include "policy/model/rule_traits.h"

#include <netinet/in.h>

#include <mutex>
#include <set>

namespace neuwerk::daemon {

// Safe from every thread.
class GuardedRules {
public:
	void follow(const model::Policy &policy)
	{
		const std::scoped_lock lock(mutex_);
		ids_.clear();
		for (const model::SourceGroup &group : policy.source_groups)
			for (const model::Rule &rule : group.rules)
				if (has_guards(rule))
					ids_.emplace(group.id, rule.id);
	}

	[[nodiscard]] bool lacked_grant(const dataplane::TrafficEvent &event) const
	{
		if (!event.is_tls_denial() || event.packet.protocol != IPPROTO_TCP ||
		    event.server_name.empty() || !event.method.empty())
			return false;
		const std::scoped_lock lock(mutex_);
		return (event.reason.empty() || event.reason == "policy" ||
			event.reason == "not_inspected") &&
		       ids_.contains({event.group_name, event.rule_name});
	}

private:
	mutable std::mutex mutex_;
	std::set<std::pair<std::string, std::string>> ids_; // of the group and the rule
};

} // namespace neuwerk::daemon
