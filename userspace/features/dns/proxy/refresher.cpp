// Queues the lookups, and holds the expired grants.
#include "features/dns/proxy/refresher.h"

#include "features/dns/proxy/answer.h"

#include <algorithm>

namespace neuwerk::names {

namespace {

bool is_same_grant(const Grant &a, const Grant &b)
{
	return a.address == b.address && a.name == b.name && a.group == b.group;
}

} // namespace

// Half of the queue is reserved for grants that a client has used beyond their TTL.
void Refresher::enqueue(Grant grant, bool is_urgent)
{
	if (pending_.size() >= (is_urgent ? pending_limit_count : pending_limit_count / 2))
		return;
	const auto [at, is_new] = pending_.try_emplace({grant.name, grant.address.is_ipv4()});
	Pending &pending = at->second;
	if (is_new)
		pending.queued = queue_.insert(queue_.end(), at->first);
	if (is_urgent && pending.queued)
		queue_.splice(queue_.begin(), queue_, *pending.queued);
	std::erase_if(pending.grants, [&](const Grant &each) { return is_same_grant(each, grant); });
	if (pending.grants.size() < Grants::unused_addresses_per_name)
		pending.grants.push_back(std::move(grant));
}

void Refresher::on_expiring(Grant grant, std::int64_t now_s)
{
	const bool has_outlived_ttl = grant.used_s > grant.ttl_end_s;
	if (grant.used_s > now_s - refresh_s_)
		enqueue(std::move(grant), has_outlived_ttl);
}

void Refresher::forget(const Grant &grant)
{
	for (auto [at, end] = by_address_.equal_range(grant.address); at != end; ++at)
		if (is_same_grant(at->second->grant, grant)) {
			expired_.erase(at->second);
			by_address_.erase(at);
			return;
		}
}

void Refresher::on_expired(Grant grant)
{
	const Address address = grant.address;
	forget(grant);
	if (by_address_.count(address) >= names_per_address)
		forget(by_address_.lower_bound(address)->second->grant);
	if (expired_.size() >= expired_limit_count)
		forget(expired_.front().grant);
	by_address_.emplace(address, expired_.insert(expired_.end(), {std::move(grant)}));
}

void Refresher::on_denied_packet(const Address &destination, std::int64_t now_s)
{
	for (auto [at, end] = by_address_.equal_range(destination); at != end && refresh_s_ != 0; ++at)
		if (Expired &each = *at->second; each.retry_s <= now_s) {
			each.retry_s = now_s + retry_period_s;
			each.grant.used_s = now_s;
			enqueue(each.grant, true);
		}
}

std::vector<Grant> Refresher::expired(const Address &address) const
{
	std::vector<Grant> found;
	for (auto [at, end] = by_address_.equal_range(address); at != end; ++at)
		found.push_back(at->second->grant);
	return found;
}

std::vector<Question> Refresher::take_questions(std::size_t limit,
						const std::function<bool(const Grant &)> &is_allowed)
{
	std::vector<Question> taken;
	for (; !queue_.empty() && taken.size() < limit; queue_.pop_front()) {
		Pending &pending = pending_.at(queue_.front());
		pending.queued.reset();
		if (std::ranges::any_of(pending.grants, is_allowed))
			taken.push_back(queue_.front());
		else
			pending_.erase(queue_.front());
	}
	return taken;
}

std::vector<Grant> Refresher::on_answer(const Question &question, std::span<const Address> addresses,
					std::span<const Alias> aliases, std::int64_t now_s)
{
	const auto pending = pending_.find(question);
	if (pending == pending_.end() || pending->second.queued)
		return {};
	std::vector<Grant> extended;
	for (Grant &grant : pending->second.grants) {
		if (std::ranges::count(addresses, grant.address) == 0)
			continue;
		forget(grant);
		// No client has cached these aliases, so they are expired. Deny rules still see them.
		for (const Alias &alias : aliases)
			extended.push_back({.group = grant.group,
					    .name = grant.name,
					    .address = {},
					    .answered_s = now_s,
					    .until_s = now_s - 1,
					    .target = alias.target});
		grant.until_s =
			now_s + idle_s_ +
			std::clamp<std::int64_t>(now_s - grant.used_s, Grants::ttl_floor_s, ttl_limit_s);
		extended.push_back(std::move(grant));
	}
	pending_.erase(pending);
	return extended;
}

} // namespace neuwerk::names
