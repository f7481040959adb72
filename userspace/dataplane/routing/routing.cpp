// Reads the rules again whenever the kernel has reported a change of a rule or of an interface.
#include "dataplane/routing/routing.h"

namespace neuwerk::routing {

Result<> Router::refresh()
{
	constexpr int datagram_limit_count = 4096;
	if (!changes_) {
		auto questions = netlink::Socket::open(),
		     changes = netlink::Socket::open(NETLINK_ROUTE,
						     RTMGRP_LINK | RTMGRP_IPV4_RULE |
							     netlink::group_bit(RTNLGRP_IPV6_RULE));
		if (!questions || !changes)
			return std::unexpected(questions ? changes.error() : questions.error());
		questions_ = std::move(*questions);
		changes_ = std::move(*changes);
	}
	if (!changes_->drain(datagram_limit_count, [this](const netlink::Message &) { rules_.reset(); }))
		rules_.reset();
	if (rules_)
		return {};
	return RuleSet::read().transform([this](RuleSet rules) { rules_ = std::move(rules); });
}

Result<ForwardedRoute> Router::route(Packet packet)
{
	const std::scoped_lock lock(mutex_);
	NW_TRY(refresh());
	if (packet.ifindex == 0 && rules_->has_selective_rules())
		packet.ifindex = look_up(*questions_, packet.source, 0).hop.ifindex;
	Lookup last;
	const RuleSet::Decision decision = rules_->route(packet, [&](std::uint32_t mark) {
		last = look_up(*questions_, packet.destination, mark);
		return last.outcome;
	});
	return ForwardedRoute{decision.outcome, last.hop, decision.table_mark,
			      decision.entry ? std::optional(decision.entry->rule) : std::nullopt};
}

Result<ForwardedRoute> Router::route_of_host(const Address &destination)
{
	const std::scoped_lock lock(mutex_);
	return refresh().transform([&] {
		const Lookup found = look_up(*questions_, destination, 0);
		return ForwardedRoute{found.outcome, found.hop};
	});
}

} // namespace neuwerk::routing
