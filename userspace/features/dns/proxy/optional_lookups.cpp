// Remembers failed lookups. Only those of the HTTP proxy count, and the answer to any query clears them.
#include "features/dns/proxy/optional_lookups.h"

#include <algorithm>

namespace neuwerk::names {

void OptionalLookups::note(const Forwarder::Outcome &outcome, Instant now)
{
	const bool is_answered = outcome.answer && (outcome.answer->rcode == Rcode::ok ||
						    outcome.answer->rcode == Rcode::nxdomain);
	const bool is_late = outcome.time > short_timeout;
	const auto is_lookup = [](const Forwarder::Waiter &each) {
		return each.client.role == Client::Role::lookup;
	};
	if (is_answered ? rows_.empty() && failed_until_.empty()
			: !is_late || std::ranges::none_of(outcome.waiters, is_lookup))
		return;
	const UpstreamSet upstreams = settings_.upstreams_for(outcome.waiters.front().query.name);
	if (is_answered ? is_late : failed_until_.size() == name_limit_count)
		failed_until_.clear();
	if (is_answered) {
		failed_until_.erase(outcome.key);
		rows_.erase(upstreams);
		return;
	}
	Row &row = rows_[upstreams];
	const bool is_new = std::exchange(failed_until_[outcome.key], now + memory) <= now;
	row = {(now < row.until ? row.name_count : 0) + (is_new ? 1 : 0), now + memory};
}

bool OptionalLookups::expects_silence(const Query &query, Instant now) const
{
	if (const auto name = failed_until_.find(query.key);
	    name != failed_until_.end() && now < name->second)
		return true;
	const auto row = rows_.find(settings_.upstreams_for(query.name));
	return row != rows_.end() && now < row->second.until && row->second.name_count >= silent_name_count;
}

void OptionalLookups::shorten(Forwarder::Waiter waiter, Instant now)
{
	short_.emplace_back(now + short_timeout, std::move(waiter));
}

std::optional<Forwarder::Waiter> OptionalLookups::take_due(Instant now)
{
	if (deadline() > now)
		return std::nullopt;
	Forwarder::Waiter waiter = std::move(short_.front().second);
	short_.pop_front();
	return waiter;
}

Instant OptionalLookups::deadline() const
{
	return short_.empty() ? Instant::max() : short_.front().first;
}

} // namespace neuwerk::names
