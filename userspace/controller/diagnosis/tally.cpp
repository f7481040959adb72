// Updates the counters under one lock, because requests and new flows are far rarer than packets.
#include "controller/diagnosis/tally.h"

#include "base/address.h"

#include <algorithm>
#include <string_view>

namespace neuwerk::daemon {

namespace {

constexpr const char *other = "other";

// A client may invent methods.
constexpr std::string_view known_methods[] = {"GET", "HEAD", "PUT", "POST", "PATCH", "DELETE", "OPTIONS"};

constexpr std::string_view known_protocols[] = {"tcp", "udp", "icmp", "icmpv6"};

template <std::size_t N>
std::string known_or_other(const std::string_view (&known)[N], std::string_view word)
{
	return std::ranges::find(known, word) == std::end(known) ? other : std::string(word);
}

} // namespace

void Tally::on_exchange(const api::Exchange &exchange)
{
	RequestLabels labels{std::string(exchange.route), known_or_other(known_methods, exchange.method),
			     exchange.status};
	const std::scoped_lock lock(mutex_);
	if (now_.requests.size() >= request_series_limit_count && !now_.requests.contains(labels))
		labels = {other, other, exchange.status / 100 * 100};
	Durations &durations = now_.requests[labels];
	durations.count++;
	durations.sum_s += exchange.seconds;
	for (std::size_t i = 0; i < duration_bounds_s.size(); i++)
		durations.at_most[i] += exchange.seconds <= duration_bounds_s[i];
}

void Tally::on_auth(const api::AuthOutcome &outcome)
{
	const std::scoped_lock lock(mutex_);
	now_.auths[{std::string(outcome.outcome), std::string(outcome.reason)}]++;
}

void Tally::on_event(const dataplane::TrafficEvent &event, std::uint64_t count)
{
	if (event.kind == NW_EVENT_flow_started) {
		Pair labels{known_or_other(known_protocols, format_protocol(event.packet.protocol)),
			    event.group_name};
		const std::scoped_lock lock(mutex_);
		if (now_.flow_opens.size() >= flow_series_limit_count && !now_.flow_opens.contains(labels))
			labels.second = other;
		now_.flow_opens[labels] += count;
	} else if (event.kind == NW_EVENT_flow_ended) {
		const std::scoped_lock lock(mutex_);
		now_.flow_closes[event.reason] += count;
	}
}

Tally::Snapshot Tally::snapshot() const
{
	const std::scoped_lock lock(mutex_);
	return now_;
}

} // namespace neuwerk::daemon
