// Adds and removes the routing rules and the IPsec policy over netlink.
#include "controller/host/forwarding.h"

#include "base/helper/helper.h"
#include "base/log.h"
#include "base/text.h"
#include "dataplane/routing/own_rules.h"
#include "dataplane/routing/rule_set.h"

#include <netinet/in.h>

#include <linux/xfrm.h> // It must follow netinet/in.h.

#include <array>
#include <mutex>

namespace neuwerk::daemon {

namespace {

constexpr std::array<std::uint8_t, 2> families = {AF_INET, AF_INET6};

// The lowest three bits are the direction. neuwerk-closed.service uses the same numbers.
std::uint32_t policy_index_of(std::uint8_t family)
{
	return (family == AF_INET ? 20056 : 20064) | XFRM_POLICY_FWD;
}

void change_ipsec_policy(bool is_wanted)
{
	auto socket = netlink::Socket::open(NETLINK_XFRM);
	for (const std::uint8_t family : families) {
		const xfrm_selector all{.family = family};
		const std::uint32_t index = policy_index_of(family);
		const xfrm_userpolicy_info block{.sel = all,
						 .lft = {XFRM_INF, XFRM_INF, XFRM_INF, XFRM_INF},
						 .index = index,
						 .dir = XFRM_POLICY_FWD,
						 .action = XFRM_POLICY_BLOCK};
		if (socket)
			socket->ask(is_wanted ? netlink::Request(XFRM_MSG_NEWPOLICY, 0, block)
					      : netlink::Request(
							XFRM_MSG_DELPOLICY, 0,
							xfrm_userpolicy_id{all, index, XFRM_POLICY_FWD}));
	}
}

// Returns whether any rule changed.
Result<bool> change_rules(routing::RuleChanges (*changes_of)(std::span<const netlink::Rule>))
{
	static std::mutex mutex;
	const std::scoped_lock lock(mutex);
	bool is_changed = false;
	for (const std::uint8_t family : families) {
		const auto all = NW_TRY(netlink::list_rules(family, routing::rule_limit_count + 1));
		const auto [additions, removals] = changes_of(all);
		if (const netlink::Rule *earlier = routing::first_earlier_rule(all);
		    earlier && !additions.empty())
			log::info(text("placing Neuwerk's routing rules before rule ", earlier->priority));
		for (const auto &[rules, change] :
		     {std::pair{&additions, &netlink::add_rule}, {&removals, &netlink::remove_rule}})
			for (const netlink::Rule &rule : *rules) {
				auto changed = NW_TRY(change(family, rule));
				is_changed |= changed;
			}
	}
	return is_changed;
}

} // namespace

Result<> repair_routing_rules()
{
	if (helper::is_connected())
		return helper::call(helper::RepairRoutingRules{});
	return change_rules(routing::changes_to_repair).transform([](bool) {});
}

Result<> close_forwarding()
{
	if (helper::is_connected())
		return helper::call(helper::CloseForwarding{});
	change_ipsec_policy(true);
	return repair_routing_rules();
}

Result<bool> open_forwarding()
{
	change_ipsec_policy(false);
	return change_rules(routing::changes_to_uninstall);
}

} // namespace neuwerk::daemon
