// Uses the poller's rules for shares and limits, but evicts nothing.
#include "proxy/quotas.h"

namespace neuwerk::proxy {

bool has_room(const dataplane::Share &share, std::uint64_t used, std::uint64_t capacity,
	      const nw_admission_limits &limits)
{
	return limits.has_fair_shares ? share.may_take(used, capacity) : used < capacity;
}

void Quotas::bind(Claim &claim, std::uint16_t port)
{
	claim.port = port;
	bound_.emplace(claim.pool, port);
}

void Quotas::expire(std::uint64_t now_ns)
{
	while (!holds_.empty() && (holds_.front().until_ns <= now_ns || holds_.size() >= hold_limit_count)) {
		recent_.remove(holds_.front().owner);
		holds_.pop_front();
	}
}

std::optional<dataplane::Resource> Quotas::take(const Claim &claim, const nw_admission_limits &limits,
						std::uint64_t now_ns)
{
	expire(now_ns);
	const nw_admission_limits rates{.new_flows_per_source_s = limits.new_flows_per_source_s,
					.new_flows_per_group_s = limits.new_flows_per_group_s};
	const dataplane::Share ports = ports_.share_of(claim.pool, claim.owner);
	const auto exceeds = [&](std::uint64_t used, std::uint32_t limit) {
		return limit != 0 && !has_room(open_.share_of(claim.owner), used, limit, limits);
	};
	if (open_.is_over_limit(claim.owner, limits, now_ns) ||
	    recent_.is_over_limit(claim.owner, rates, now_ns) || exceeds(open_.total(), limits.flows))
		return dataplane::Resource::limit;
	if (claim.is_translated &&
	    (exceeds(translated_count_, limits.translated_flows) ||
	     (limits.ports_per_source != 0 && ports.source >= limits.ports_per_source)))
		return dataplane::Resource::limit;
	if (!has_room(ports, ports.total, claim.pool_port_count, limits))
		return dataplane::Resource::ports;
	open_.add(claim.owner);
	ports_.add(claim.pool, claim.owner);
	translated_count_ += claim.is_translated ? 1 : 0;
	if (rates.new_flows_per_source_s != 0 || rates.new_flows_per_group_s != 0) {
		recent_.add(claim.owner, rates, now_ns);
		holds_.push_back({claim.owner, now_ns + hold_ns});
	}
	return std::nullopt;
}

void Quotas::release(const Claim &claim)
{
	open_.remove(claim.owner);
	translated_count_ -= claim.is_translated ? 1 : 0;
	ports_.remove(claim.pool, claim.owner);
	bound_.erase({claim.pool, claim.port});
}

} // namespace neuwerk::proxy
