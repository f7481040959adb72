// Queries the target of an alias at its own upstreams, and joins the two answers.
#include "features/dns/proxy/alias_chaser.h"

#include <algorithm>

namespace neuwerk::names {

std::optional<Forwarder::Outcome> AliasChaser::complete(Forwarder::Outcome outcome)
{
	const Query &query = outcome.waiters.front().query;
	if (settings_.domains.empty() || !outcome.answer || query.type == type::cname)
		return outcome;
	const std::vector<Alias> &aliases = outcome.answer->aliases;
	const auto alias = std::ranges::find_if(
		aliases, [&, own = settings_.upstreams_for(query.name)](const Alias &each) {
			const UpstreamSet upstreams = settings_.upstreams_for(each.target);
			return upstreams != 0 && upstreams != own;
		});
	if (alias == aliases.end())
		return outcome;
	std::uint32_t depth = 1;
	for (const Forwarder::Waiter &waiter : outcome.waiters)
		if (waiter.client.role == Client::Role::chase)
			depth = std::max(depth, waiting_.at(waiter.client.source_id).depth + 1);
	const auto alias_count = static_cast<std::size_t>(alias - aliases.begin()) + 1;
	Query next = own_query(alias->target, query.type);
	if (next.fault == Rcode::ok)
		next.key.back() = query.key.back(); // the bits DO and CD
	const Client sender{.endpoint = outcome.waiters.front().client.endpoint,
			    .source_id = ++last_source_id_,
			    .role = Client::Role::chase};
	if (next.fault != Rcode::ok || depth > depth_limit_count ||
	    waiter_count_ + outcome.waiters.size() > Forwarder::waiter_limit_count ||
	    !forwarder_.ask({sender, next}, settings_.upstreams_for(next.name))) {
		outcome.answer.reset();
		return outcome;
	}
	waiter_count_ += outcome.waiters.size();
	waiting_.emplace(sender.source_id, Waiting{std::move(outcome), alias_count, depth});
	return std::nullopt;
}

Forwarder::Outcome AliasChaser::join(const Client &sender, const std::optional<Answer> &target,
				     const std::function<Filter(std::string_view name)> &filter_for)
{
	Waiting waiting = std::move(waiting_.extract(sender.source_id).mapped());
	Forwarder::Outcome &outcome = waiting.outcome;
	waiter_count_ -= outcome.waiters.size();
	outcome.answer = target && outcome.answer
				 ? join_answers(*outcome.answer, waiting.alias_count, *target,
						filter_for(outcome.waiters.front().query.name))
				 : std::nullopt;
	return std::move(outcome);
}

} // namespace neuwerk::names
