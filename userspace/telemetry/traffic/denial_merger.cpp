// Matches samples to the counts of the last two rounds.
#include "telemetry/traffic/denial_merger.h"

#include <bit>
#include <utility>

namespace neuwerk::telemetry {

namespace {

bool take_one(std::uint64_t &packets)
{
	if (packets == 0)
		return false;
	packets--;
	return true;
}

} // namespace

void DenialMerger::add_sample(const nw_event &event)
{
	const std::scoped_lock lock(mutex_);
	if (arrived_.size() < sample_limit_count)
		arrived_.push_back(event);
}

void DenialMerger::add_count(const nw_denial &denial, std::uint64_t packets)
{
	Count &count = current_.counts[std::bit_cast<Key>(denial.key)];
	count.denial = denial;
	count.packets += packets;
}

bool DenialMerger::take_counted(const nw_event &sample)
{
	const auto key = std::bit_cast<Key>(nw_denial_key{.destination = sample.destination,
							  .rule = sample.rule,
							  .group = sample.group,
							  .service_port_be = sample.destination_port_be,
							  .generation = sample.generation,
							  .kind = sample.kind,
							  .verdict = sample.verdict,
							  .protocol = sample.protocol});
	const auto take_from = [&](Round &round) {
		const auto found = round.counts.find(key);
		return found != round.counts.end() && take_one(found->second.packets);
	};
	return take_from(previous_) || take_from(current_);
}

DenialMerger::Merged DenialMerger::end_round(std::uint64_t overflow_packets)
{
	std::unique_lock lock(mutex_);
	const std::vector<nw_event> arrived = std::exchange(arrived_, {});
	lock.unlock();
	current_.overflow_packets = overflow_packets;
	Merged merged;
	for (const nw_event &sample : std::exchange(waiting_, {}))
		if (take_counted(sample) || take_one(previous_.overflow_packets) ||
		    take_one(current_.overflow_packets))
			merged.samples.push_back(sample);
	for (const nw_event &sample : arrived)
		(take_counted(sample) ? merged.samples : waiting_).push_back(sample);
	for (const auto &[key, count] : previous_.counts)
		if (count.packets > 0)
			merged.aggregates.push_back(count);
	merged.overflow_packets = previous_.overflow_packets;
	previous_ = std::exchange(current_, {});
	return merged;
}

} // namespace neuwerk::telemetry
