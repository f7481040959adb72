// Implements the member states and the batches that grant_delivery.h describes.
#include "features/dns/proxy/grant_delivery.h"

#include <algorithm>
#include <utility>

namespace neuwerk::names {

void GrantDelivery::set_members(const Generations &members, Instant now)
{
	std::erase_if(members_, [&](const auto &each) {
		const auto found = members.find(each.first);
		return found == members.end() || found->second != each.second.generation;
	});
	for (const auto &[id, generation] : members)
		members_.try_emplace(id, Member{.generation = generation});
	advance(now);
}

void GrantDelivery::set_forwarding(MemberId id, bool is_forwarding, Instant now)
{
	const auto found = members_.find(id);
	if (found == members_.end() || (is_forwarding && found->second.state == State::awaited))
		return;
	found->second = {.generation = found->second.generation,
			 .state = is_forwarding ? State::awaited : State::declined,
			 .probe_due = now + last_probe_pause,
			 .probe_pause = last_probe_pause};
	advance(now);
}

void GrantDelivery::set_collecting(bool is_collecting, Instant now)
{
	is_collecting_ = is_collecting;
	advance(now);
}

Ticket GrantDelivery::add(std::string_view grants, Instant now)
{
	if (!has_receivers() || next_batch_.size() + grants.size() > batch_limit_bytes)
		return 0;
	next_batch_ += grants;
	const Ticket ticket = next_ticket_;
	advance(now);
	return ticket;
}

void GrantDelivery::on_sent(Serial serial, Instant now)
{
	for (auto &[id, member] : members_)
		if (member.open_serial == serial)
			member.sent_at = now;
}

void GrantDelivery::postpone(Duration pause, Instant now)
{
	// Another thread may have sent a batch during the pause.
	for (auto &[id, member] : members_)
		member.sent_at = std::min(member.sent_at + pause, now);
}

void GrantDelivery::on_confirmed(MemberId id, Serial serial, Instant now)
{
	const auto found = members_.find(id);
	if (found == members_.end() || serial == 0 || found->second.open_serial != serial)
		return;
	Member &member = found->second;
	member.open_serial = 0;
	if (member.state == State::awaited || now - member.sent_at <= member_timeout())
		member.state = State::awaited;
	else
		mark_slow(member, now);
	advance(now);
}

void GrantDelivery::mark_slow(Member &member, Instant now)
{
	member.state = State::slow;
	member.open_serial = 0;
	member.probe_pause = first_probe_pause;
	member.probe_due = now;
}

Duration GrantDelivery::member_timeout() const
{
	return options_.answer_timeout * 4 / 5;
}

Instant GrantDelivery::due_of(const Member &member) const
{
	if (member.state != State::awaited)
		return member.probe_due;
	return member.holds_batch() ? member.sent_at + member_timeout() : Instant::max();
}

void GrantDelivery::tick(Instant now)
{
	std::vector<MemberId> probed;
	for (auto &[id, member] : members_) {
		if (member.holds_batch() && now >= due_of(member)) {
			lacks_member_ = true;
			mark_slow(member, now);
		}
		if (now < due_of(member))
			continue;
		probed.push_back(id);
		member.probe_due = now + member.probe_pause;
		member.probe_pause = std::min(2 * member.probe_pause, last_probe_pause);
	}
	send(probed, {}, now);
	advance(now);
}

Instant GrantDelivery::deadline() const
{
	Instant due = Instant::max();
	for (const auto &[id, member] : members_)
		due = std::min(due, due_of(member));
	return due;
}

void GrantDelivery::send(const std::vector<MemberId> &members, const std::string &grants, Instant now)
{
	if (members.empty())
		return;
	last_serial_++;
	for (const MemberId id : members)
		if (Member &member = members_.at(id); grants.empty() || member.state == State::awaited) {
			member.open_serial = last_serial_;
			member.sent_at = now;
		}
	options_.send(members, last_serial_, grants);
}

// Ends the batch in transit when no member holds it, and sends the next one.
void GrantDelivery::advance(Instant now)
{
	while (std::ranges::none_of(members_, [](const auto &each) { return each.second.holds_batch(); })) {
		if (std::exchange(is_in_transit_, false))
			options_.on_delivered(next_ticket_ - 1, !lacks_member_);
		if (next_batch_.empty() || is_collecting_)
			return;
		is_in_transit_ = true;
		std::vector<MemberId> receivers = members(State::slow);
		lacks_member_ = !receivers.empty();
		std::ranges::copy(members(State::awaited), std::back_inserter(receivers));
		next_ticket_++;
		send(receivers, std::exchange(next_batch_, {}), now);
	}
}

bool GrantDelivery::has_member(State state) const
{
	return std::ranges::any_of(members_, [&](const auto &each) { return each.second.state == state; });
}

bool GrantDelivery::has_receivers() const
{
	return is_collecting_ || has_member(State::awaited) || has_member(State::slow);
}

std::vector<GrantDelivery::MemberId> GrantDelivery::members(State state) const
{
	std::vector<MemberId> found;
	for (const auto &[id, member] : members_)
		if (member.state == state)
			found.push_back(id);
	return found;
}

} // namespace neuwerk::names
