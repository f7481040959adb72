// Keeps the traffic of recent minutes by policy, and derives the baseline from it.
#include "cluster/distribution/denial_meter.h"

#include "cluster/distribution/bundle.h"

namespace neuwerk::distribution {

bool DenialMeter::wants_sample(Instant now) const
{
	return !intervals_.empty() && now - sampled_ >= interval_length;
}

void DenialMeter::sample(Instant now, const Traffic &totals)
{
	if (!intervals_.empty()) {
		for (Interval *interval : {&intervals_.back(), &since_change_}) {
			interval->length += now - sampled_;
			for (const auto count :
			     {&Traffic::denied_packets, &Traffic::denied_queries, &Traffic::allowed})
				interval->traffic.*count +=
					totals.*count - std::min(totals.*count, totals_.*count);
		}
		if (intervals_.back().length >= interval_length)
			begin_interval();
	}
	totals_ = totals;
	sampled_ = now;
}

void DenialMeter::begin_interval()
{
	intervals_.push_back({since_change_.policy_hash});
	if (intervals_.size() > interval_limit_count)
		intervals_.pop_front();
}

// A return to an earlier document undoes the revisions after it, whichever command caused it. The stable hash
// of a roll-out reveals a rollback that this node has missed.
void DenialMeter::drop_rolled_back(const v1::Manifest &next)
{
	const std::uint64_t kept = next.stable_hash() != 0 ? next.stable_hash() : next.release().hash();
	const bool is_rollback = next.source() == "rollback" || next.source() == "confirm-timeout";
	if (!is_rollback && std::ranges::count(intervals_, kept, &Interval::policy_hash) == 0)
		return;
	while (!intervals_.empty() && intervals_.back().policy_hash != kept)
		intervals_.pop_back();
}

void DenialMeter::changed(Instant now, const Traffic &totals, const v1::Manifest &manifest)
{
	sample(now, totals);
	drop_rolled_back(manifest);
	baseline_.Clear();
	Duration length{};
	for (auto each = intervals_.rbegin(); each != intervals_.rend() && length < baseline_length; ++each) {
		length += each->length;
		baseline_.set_denied_packets(baseline_.denied_packets() + each->traffic.denied_packets);
		baseline_.set_denied_queries(baseline_.denied_queries() + each->traffic.denied_queries);
	}
	baseline_.set_duration_ms(in_ms(length));
	*baseline_.mutable_release() = manifest.release();
	since_change_ = {manifest.release().hash()};
	begin_interval();
}

void DenialMeter::restore(const v1::TrafficBaseline &saved)
{
	if (order(saved.release(), baseline_.release()) == 0)
		baseline_ = saved;
}

void DenialMeter::fill(v1::Report &report) const
{
	const bool has_baseline = baseline_.duration_ms() != 0;
	const Traffic seen = has_baseline ? since_change_.traffic : Traffic();
	const double share = has_baseline ? static_cast<double>(in_ms(since_change_.length)) /
						    static_cast<double>(baseline_.duration_ms())
					  : 0;
	const auto expected = [&](std::uint64_t before) {
		return static_cast<std::uint64_t>(static_cast<double>(before) * share);
	};
	report.set_denied(seen.denied_packets);
	report.set_denied_expected(expected(baseline_.denied_packets()));
	v1::TrafficEvidence &evidence = *report.mutable_traffic();
	evidence.set_has_baseline(has_baseline);
	evidence.set_allowed(seen.allowed);
	evidence.set_denied_queries(seen.denied_queries);
	evidence.set_denied_queries_expected(expected(baseline_.denied_queries()));
}

} // namespace neuwerk::distribution
