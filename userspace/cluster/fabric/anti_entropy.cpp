// Finds and repairs the differences between two replicas of a map. The exchange is stateless: a lost message
// ends it, and the next round starts another.
//
// 1. A → B  Summary: one sum for each map.
// 2. B → A  Digests of all buckets, if the sums differ.
// 3. A → B  Versions that A has in the buckets that differ.
// 4. B → A  Entries that A lacks, and B's own Versions if it lacks some; those A answers with Entries.
#include "cluster/fabric/replication.h"

#include <unordered_set>

namespace neuwerk::fabric {

namespace {

constexpr int versions_limit_count = 16'384; // of one message, and one bucket more
// A member that finds no better-informed peer within this time considers itself caught up.
constexpr Duration catch_up_timeout = std::chrono::seconds(10);

wire::Message answer_of(const Replication::Replica &replica)
{
	wire::Message message;
	message.mutable_entries()->set_map(replica.map.settings().name);
	message.mutable_entries()->set_reason(wire::Entries::REST);
	message.mutable_entries()->set_is_caught_up(replica.is_caught_up);
	return message;
}

} // namespace

void Replication::extend_catch_up_deadline(Replica &replica) const
{
	replica.catch_up_deadline = context_.host.now() + catch_up_timeout;
}

wire::Message Replication::summary(const Replica *only) const
{
	wire::Message message;
	wire::Summary &summary = *message.mutable_summary();
	for (const auto &[name, replica] : replicas_) {
		if ((only && only != replica.get()) || (replica->gate && replica->is_caught_up &&
							!context_.settings.does(Duty::broadcast_repair)))
			continue;
		wire::Summary::Map &map = *summary.add_maps();
		map.set_name(name);
		map.set_sum(replica->map.sum());
		map.set_horizon(replica->map.horizon());
		// A member that is not caught up always gets a reply, and replies carry the time. That helps
		// if this machine was only suspended.
		map.set_is_caught_up(replica->is_caught_up && !is_clock_off());
	}
	return message;
}

void Replication::receive(Replica &replica, const wire::Summary::Map &theirs)
{
	if (!replica.gate && theirs.horizon() <= latest_plausible()) {
		replica.map.raise_horizon(theirs.horizon());
		last_stamp_ = std::max(last_stamp_, theirs.horizon());
	}
	if (theirs.sum() == replica.map.sum()) {
		if (theirs.is_caught_up())
			replica.is_caught_up = true;
		else if (replica.is_caught_up)
			messenger_.answer(answer_of(replica));
		return;
	}
	note_activity();
	if (theirs.is_caught_up())
		extend_catch_up_deadline(replica);
	wire::Message message;
	message.mutable_digests()->set_map(theirs.name());
	for (std::size_t index = 0; index < ReplicatedMap::bucket_count; index++)
		message.mutable_digests()->add_buckets(static_cast<std::uint32_t>(replica.map.digest(index)));
	messenger_.answer(std::move(message));
}

void Replication::receive(const Replica &replica, const wire::Digests &theirs)
{
	if (theirs.buckets_size() != ReplicatedMap::bucket_count) {
		++context_.counters.malformed;
		return;
	}
	note_activity();
	// Start at a random bucket, so that entries that one side refuses cannot starve the same others each
	// time.
	const std::size_t first = context_.random.below(ReplicatedMap::bucket_count);
	std::vector<std::uint32_t> differing;
	for (std::size_t step = 0; step < ReplicatedMap::bucket_count; step++) {
		const auto index = static_cast<std::uint8_t>(first + step);
		if (theirs.buckets(index) != static_cast<std::uint32_t>(replica.map.digest(index)))
			differing.push_back(index);
	}
	send_versions(replica, differing, {});
}

void Replication::send_versions(const Replica &replica, const std::vector<std::uint32_t> &buckets,
				wire::Versions versions)
{
	versions.set_map(replica.map.settings().name);
	for (const std::uint32_t index : buckets) {
		if (versions.versions_size() >= versions_limit_count) {
			versions.set_has_more(true);
			break;
		}
		versions.add_buckets(index);
		for (const auto &[key, entry] : replica.map.bucket(index))
			versions.add_versions(entry.version);
	}
	wire::Message message;
	*message.mutable_versions() = std::move(versions);
	messenger_.answer(std::move(message));
}

void Replication::receive(const Replica &replica, const wire::Versions &theirs)
{
	const std::vector<std::uint32_t> buckets(theirs.buckets().begin(), theirs.buckets().end());
	if (buckets.size() > ReplicatedMap::bucket_count ||
	    std::ranges::any_of(buckets, [](auto index) { return index >= ReplicatedMap::bucket_count; })) {
		++context_.counters.malformed;
		return;
	}
	std::unordered_set<std::uint64_t> unmatched(theirs.versions().begin(), theirs.versions().end());
	wire::Message message = answer_of(replica);
	wire::Entries &entries = *message.mutable_entries();
	std::size_t bytes = 0;
	for (const std::uint32_t index : buckets)
		for (const auto &slot : replica.map.bucket(index))
			if (unmatched.erase(slot.second.version) == 0 && bytes < entries_limit_bytes)
				bytes += (*entries.add_entries() = ReplicatedMap::to_wire(slot))
						 .ByteSizeLong();
	if (theirs.has_more() || bytes >= entries_limit_bytes)
		entries.set_reason(wire::Entries::PART);
	messenger_.answer(std::move(message), !replica.map.settings().is_secret);
	if (unmatched.empty() || theirs.is_return())
		return;
	wire::Versions ours;
	ours.set_is_return(true);
	ours.set_has_more(theirs.has_more());
	send_versions(replica, buckets, std::move(ours));
}

} // namespace neuwerk::fabric
