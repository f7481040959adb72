// Counts how often each member became unreachable, and compares its source address with its endpoint.
#include "controller/modes/fabric/flap_detector.h"

#include "base/address.h"
#include "base/text.h"
#include "cluster/fabric/keys.h"

namespace neuwerk::daemon {

void FlapDetector::note_down(fabric::NodeId node, Instant now)
{
	std::erase_if(downs_, [&](const auto &each) { return now - each.second.last >= window; });
	Downs &downs = downs_[node];
	downs = {downs.count + 1, now};
}

std::vector<std::string> FlapDetector::hints(const std::vector<fabric::Member> &members, Instant now) const
{
	std::vector<std::string> found;
	for (const fabric::Member &member : members) {
		const auto downs = downs_.find(member.node);
		const unsigned count =
			downs != downs_.end() && now - downs->second.last < window ? downs->second.count : 0;
		const bool is_translated = member.source && member.source != member.endpoint.address &&
					   (count != 0 || member.state == fabric::MemberState::suspect);
		if (member.source == member.endpoint.address || (!is_translated && count < flapping_count) ||
		    found.size() == hint_limit_count)
			continue;
		found.push_back(text(&member == &members.front()
					     ? "this node"
					     : "member " + fabric::name_of_node(member.node),
				     is_translated ? text(" sends from ", format_address(*member.source),
							  " and is not always reachable")
						   : text(" became unreachable ", count, " times"),
				     ". It advertises ", format_endpoint(member.endpoint),
				     ". If it is behind NAT, forward its UDP and TCP ports, and set its "
				     "public address in addresses.advertise or advertise_addr"));
	}
	return found;
}

} // namespace neuwerk::daemon
