// Releases the held answers when their delivery ends, or when the oldest of them has waited too long.
#include "features/dns/proxy/held_answers.h"

namespace neuwerk::names {

std::vector<Grant> *HeldAnswers::begin_answer()
{
	undelivered_.clear();
	return zone_ && zone_->has_gateways() ? &undelivered_ : nullptr;
}

Ticket HeldAnswers::end_answer(std::span<const Address> addresses)
{
	if (!undelivered_.empty()) {
		const Ticket ticket = zone_->deliver(undelivered_);
		counts_.unconfirmed += ticket == 0;
		for (const Grant &grant : undelivered_)
			if (ticket != 0 && grant.target.empty())
				in_transit_[grant.address] = ticket;
		return ticket;
	}
	Ticket latest = 0;
	for (const Address &address : addresses)
		if (const auto found = in_transit_.find(address); found != in_transit_.end())
			latest = std::max(latest, found->second);
	return latest;
}

void HeldAnswers::reply(Ticket ticket, const Client &client, std::string_view message)
{
	if (ticket != 0 && answers_.size() < limit_count) {
		answers_.emplace(ticket, Answer{client, std::string(message), wire_.now()});
		return;
	}
	counts_.unconfirmed += ticket != 0;
	wire_.reply(client, message);
}

void HeldAnswers::on_delivered(Ticket ticket, bool is_confirmed)
{
	std::erase_if(in_transit_, [&](const auto &each) { return each.second <= ticket; });
	while (!answers_.empty() && answers_.begin()->first <= ticket) {
		const Answer answer = std::move(answers_.extract(answers_.begin()).mapped());
		counts_.waited++;
		counts_.unconfirmed += !is_confirmed;
		counts_.time_sum_s += std::chrono::duration<double>(wire_.now() - answer.since).count();
		wire_.reply(answer.client, answer.message);
	}
}

// The wait of an answer begins again after a pause, but only once.
void HeldAnswers::tick()
{
	if (deadline() < wire_.now() - pause_threshold && answers_.begin()->second.since >= resumed_at_)
		resumed_at_ = wire_.now();
	while (deadline() <= wire_.now())
		on_delivered(answers_.begin()->first, false);
}

// The first answer of a ticket is older than the first answer of any later ticket.
Instant HeldAnswers::deadline() const
{
	return answers_.empty()
		       ? Instant::max()
		       : std::max({answers_.begin()->second.since, zone_->starts_at(), resumed_at_}) +
				 timeout_;
}

} // namespace neuwerk::names
