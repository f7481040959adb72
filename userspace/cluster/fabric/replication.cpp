// Implements writes, the protection against wrong clocks, and the pushing of updates.
#include "cluster/fabric/replication.h"
#include "cluster/fabric/keys.h"

#include "base/text.h"

#include <bit>

namespace neuwerk::fabric {

using namespace std::chrono_literals;

namespace {

constexpr Duration round_period = 1s;
constexpr Duration round_pause_after_update = 100ms;
// Longer than a member can be unreachable without being declared down. The return of a down member restarts
// frequent comparisons on all members.
constexpr Duration active_period = 30s;
constexpr Duration quiet_comparison_period = 30s;
constexpr Duration push_pause = 50ms;
constexpr std::size_t unpushed_limit_count = 10'000; // of one map; anti-entropy takes the rest
constexpr std::size_t rushing_count = 4;             // how many members send a summary to one that comes up

wire::Message entries_of(const ReplicatedMap &map)
{
	wire::Message message;
	message.mutable_entries()->set_map(map.settings().name);
	return message;
}

} // namespace

Replication::Replication(Context &context, Messenger &messenger, Membership &membership)
    : context_(context), messenger_(messenger), membership_(membership), witnesses_(context.host),
      round_due_(context.host.now() + context.random.up_to(round_period))
{
	membership.on_broadcast = [this](std::string_view data) { receive_broadcast(data); };
	membership.on_change = [this] { note_activity(); };
	membership.on_up = [this](const Recipient &member) {
		if (context_.random.below(membership_.up().size()) < rushing_count)
			messenger_.send(member, summary());
	};
	for (const MapSettings &settings : context.settings.maps)
		add(settings);
}

Replication::Replica &Replication::add(const MapSettings &settings, Gate gate)
{
	auto &replica = replicas_[settings.name];
	replica.reset(new Replica{ReplicatedMap(settings), std::move(gate), settings.is_zonal, {}, {}});
	extend_catch_up_deadline(*replica);
	return *replica;
}

Replication::Replica *Replication::find(std::string_view name) const
{
	const auto found = replicas_.find(name);
	return found == replicas_.end() ? nullptr : found->second.get();
}

bool Replication::is_caught_up() const
{
	return std::ranges::all_of(replicas_, [](const auto &pair) { return pair.second->is_caught_up; });
}

Stamp Replication::latest_plausible() const
{
	return stamp_at(context_.host.wall_ms() + clock_lead_limit_ms);
}

// Writes made while our clock was ahead would override newer writes for hours.
void Replication::notice_clock_set_back()
{
	// Allow twice the lead, because an accepted stamp may already be at the limit.
	if (wall_ms_of(last_stamp_) <= context_.host.wall_ms() + 2 * clock_lead_limit_ms)
		return;
	last_stamp_ = latest_plausible();
	for (auto &[name, replica] : replicas_)
		for (const NodeId origin : {context_.node, node_of(context_.event_key().public_key)})
			replica->map.take_back(origin, last_stamp_);
}

Result<Stamp> Replication::next_stamp(Stamp at_least)
{
	if (is_clock_off() || at_least > latest_plausible())
		return fail(ErrorKind::unavailable,
			    text("fabric ", context_.settings.fabric,
				 ": this node's clock differs from the others' by more than ",
				 clock_lead_limit_ms / 1000,
				 " s, they would not take the write: is NTP running?"));
	notice_clock_set_back();
	last_stamp_ = std::max({last_stamp_ + 1, stamp_at(context_.host.wall_ms()), at_least});
	return last_stamp_;
}

void Replication::store(Replica &replica, const wire::Entry &entry)
{
	replica.map.store(entry);
	if (entry.expires_ms() == 0 && replica.map.settings().reports_deletions)
		context_.listener.on_deletion(
			{replica.map.settings().name, entry.key(), entry.stamp(), entry.origin()});
}

void Replication::write(Replica &replica, const wire::Entry &entry)
{
	store(replica, entry);
	spread(replica, entry);
}

bool Replication::take(Replica &replica, const wire::Entry &entry)
{
	if (entry.stamp() > latest_plausible()) {
		++context_.counters.ahead_of_clock;
		return false;
	}
	if (!replica.map.is_update(entry, context_.host.wall_ms()))
		return false;
	if (entry.key().size() > key_limit_bytes || entry.value().size() > value_limit_bytes ||
	    (replica.gate && !replica.gate(entry))) {
		++context_.counters.refused_entries;
		return false;
	}
	last_stamp_ = std::max(last_stamp_, entry.stamp());
	store(replica, entry);
	if (!replica.gate)
		context_.listener.on_entry(replica.map.settings().name, entry.value());
	return true;
}

void Replication::spread(Replica &replica, const wire::Entry &entry)
{
	if (replica.gate) {
		wire::Message message = entries_of(replica.map);
		*message.mutable_entries()->add_entries() = entry;
		// The entry is pushed too, because a member that misses a broadcast's first wave waits 200 ms
		// for the next.
		if (membership_.broadcast(message.entries().SerializeAsString()) &&
		    !context_.settings.does(Duty::broadcast_push))
			return;
	}
	if (replica.unpushed.size() < unpushed_limit_count)
		replica.unpushed.insert(entry.key());
	push_due_ = std::min(push_due_, std::max(context_.host.now(), last_push_ + push_pause));
}

void Replication::receive_broadcast(std::string_view data)
{
	wire::Entries entries;
	if (!entries.ParseFromArray(data.data(), static_cast<int>(data.size())) ||
	    entries.reason() != wire::Entries::PUSH)
		++context_.counters.malformed;
	else if (Replica *replica = find(entries.map()))
		receive(*replica, entries);
}

void Replication::receive(NodeId from, const wire::Message &message)
{
	witnesses_.hear(from, message.wall_ms());
	// This also rejects the sender's older entries, whose stamps are ahead by the same amount.
	if (message.wall_ms() > context_.host.wall_ms() + clock_lead_limit_ms) {
		++context_.counters.ahead_of_clock;
		return;
	}
	// Members need not have the same maps.
	const auto hand_on = [&](const std::string &name, const auto &part) {
		if (Replica *replica = find(name)) {
			replica->map.expire(context_.host.wall_ms());
			receive(*replica, part);
		}
	};
	for (const auto &map : message.summary().maps())
		hand_on(map.name(), map);
	if (message.has_digests())
		hand_on(message.digests().map(), message.digests());
	if (message.has_versions())
		hand_on(message.versions().map(), message.versions());
	if (message.has_entries())
		hand_on(message.entries().map(), message.entries());
}

void Replication::receive(Replica &replica, const wire::Entries &entries)
{
	const bool is_push = entries.reason() == wire::Entries::PUSH;
	bool has_learnt = false;
	for (const wire::Entry &entry : entries.entries()) {
		if (!take(replica, entry))
			continue;
		has_learnt = true;
		if (is_push)
			spread(replica, entry);
	}
	if (entries.reason() == wire::Entries::REST && entries.is_caught_up())
		replica.is_caught_up = true;
	if (has_learnt && entries.reason() == wire::Entries::PART) {
		extend_catch_up_deadline(replica);
		messenger_.answer(summary(&replica));
	} else if (has_learnt && !is_push) {
		round_due_ = std::min(round_due_, context_.host.now() + round_pause_after_update);
	}
}

std::vector<Recipient> Replication::some_of(std::vector<Recipient> chosen)
{
	const auto count =
		std::min(chosen.size(), std::clamp<std::size_t>(std::bit_width(chosen.size()), 3, 10));
	for (std::size_t index = 0; index < count; index++)
		std::swap(chosen[index], chosen[index + context_.random.below(chosen.size() - index)]);
	chosen.resize(count);
	return chosen;
}

void Replication::push()
{
	last_push_ = context_.host.now();
	push_due_ = Instant::max();
	const std::vector<Recipient> chosen = some_of(membership_.up());
	for (auto &[name, replica] : replicas_) {
		wire::Message message = entries_of(replica->map);
		for (std::size_t bytes = 0; !replica->unpushed.empty() && bytes < entries_limit_bytes;) {
			if (const auto *slot = replica->map.find(
				    replica->unpushed.extract(replica->unpushed.begin()).value()))
				bytes += (*message.mutable_entries()->add_entries() =
						  ReplicatedMap::to_wire(*slot))
						 .ByteSizeLong();
		}
		if (!replica->unpushed.empty())
			push_due_ = last_push_ + push_pause;
		if (message.entries().entries().empty())
			continue;
		for (const Recipient &member :
		     replica->map.settings().is_zonal ? some_of(membership_.up_in_zone()) : chosen)
			messenger_.send(member, message, !replica->map.settings().is_secret);
	}
}

void Replication::note_activity()
{
	quiet_from_ = context_.host.now() + active_period;
}

bool Replication::is_comparison_due()
{
	std::uint64_t state = 0;
	for (const auto &[name, replica] : replicas_)
		state = std::rotl(state, 1) + replica->map.sum() + replica->map.horizon();
	if (std::exchange(state_of_last_round_, state) != state || !is_caught_up() ||
	    witnesses_.any_disagrees())
		note_activity();
	const Instant now = context_.host.now();
	return now < quiet_from_ || now >= last_comparison_ + quiet_comparison_period;
}

void Replication::run_round()
{
	const Instant now = context_.host.now();
	round_due_ = now + context_.random.about(round_period);
	notice_clock_set_back();
	for (auto &[name, replica] : replicas_) {
		replica->map.expire(context_.host.wall_ms());
		if (!replica->is_caught_up && now >= replica->catch_up_deadline && !witnesses_.all_disagree())
			replica->is_caught_up = true;
	}
	if (!is_comparison_due())
		return;
	last_comparison_ = now;
	witnesses_.age();
	for (const auto &[name, replica] : replicas_) {
		if (const auto near = replica->map.settings().is_zonal ? membership_.up_in_zone()
								       : std::vector<Recipient>();
		    !near.empty() && near.size() < membership_.up().size())
			messenger_.send(near[context_.random.below(near.size())], summary(replica.get()));
	}
	if (const auto &up = membership_.up(); !up.empty())
		messenger_.send(up[context_.random.below(up.size())], summary());
}

void Replication::tick()
{
	if (context_.host.now() >= push_due_)
		push();
	if (context_.host.now() >= round_due_)
		run_round();
}

} // namespace neuwerk::fabric
