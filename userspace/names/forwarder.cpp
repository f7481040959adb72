// The life of an exchange. What does not fit an attempt is counted and ignored: the right answer may still
// come.
#include "names/forwarder.h"

#include <algorithm>
#include <bit>

namespace neuwerk::names {

namespace {

using namespace std::chrono_literals;

constexpr Duration first_usual_time = 15ms, shortest_delay = 10ms, longest_delay = 250ms, probe_period = 1s;
constexpr std::size_t repeat_limit_count = 5; // attempts beyond one for each upstream
constexpr int repeats_per_timeout = 4;

} // namespace

Forwarder::Forwarder(Parts parts)
    : parts_(std::move(parts)), timeout_(std::chrono::milliseconds(parts_.settings.upstream_timeout_ms)),
      upstreams_(parts_.settings.upstreams.size(), Health{.usual_time = first_usual_time})
{
}

bool Forwarder::ask(const Client &client, const Query &query)
{
	const auto known = by_key_.find(query.key);
	if (waiter_count_ >= waiter_limit_count ||
	    (known == by_key_.end() && by_key_.size() >= exchange_limit_count))
		return false;
	waiter_count_++;
	if (known != by_key_.end()) {
		known->second->outcome.waiters.push_back({client, query});
		return true;
	}
	const Instant now = parts_.wire.now();
	const auto exchange = exchanges_.insert(
		exchanges_.end(), {{query.key, {}, std::nullopt, false, {}}, now, now, timers_.end()});
	exchange->outcome.waiters.push_back({client, query});
	by_key_.emplace(exchange->outcome.key, exchange);
	go_on(exchange);
	return true;
}

// Those that were not asked yet, then the others again; a stream loses nothing.
std::optional<std::size_t> Forwarder::next_upstream(const Exchange &exchange) const
{
	std::optional<std::size_t> best;
	const auto rank = [&](std::size_t upstream) {
		return std::pair((exchange.asked >> upstream & 1) != 0, upstreams_[upstream].is_silent);
	};
	for (std::size_t upstream = 0; upstream < upstreams_.size(); upstream++) {
		const bool is_on_stream = std::ranges::any_of(exchange.attempts, [&](const Attempt &each) {
			return each.upstream == upstream && each.is_stream;
		});
		const bool has_refused = exchange.outcome.answer && rank(upstream).first;
		if (!is_on_stream && !has_refused && (!best || rank(upstream) < rank(*best)))
			best = upstream;
	}
	return exchange.attempt_count < upstreams_.size() + repeat_limit_count ? best : std::nullopt;
}

void Forwarder::go_on(Exchanges::iterator exchange)
{
	const Instant now = parts_.wire.now();
	const auto upstream = next_upstream(*exchange);
	if (!upstream)
		return exchange->attempts.empty() ? finish(exchange) : schedule(exchange, exchange->end);
	if (exchange->asked == 0)
		probe(exchange, *upstream);
	if (!(exchange->asked >> *upstream & 1))
		exchange->end = now + timeout_;
	attempt(exchange, *upstream, false);
	const bool has_more = static_cast<std::size_t>(std::popcount(exchange->asked)) < upstreams_.size();
	const Duration delay =
		std::clamp(3 * upstreams_[*upstream].usual_time, shortest_delay, longest_delay);
	const Duration repeat_delay = timeout_ / repeats_per_timeout;
	schedule(exchange,
		 std::min(exchange->end, now + (has_more ? std::min(delay, repeat_delay) : repeat_delay)));
}

void Forwarder::probe(Exchanges::iterator exchange, std::size_t chosen)
{
	const Instant now = parts_.wire.now();
	for (std::size_t upstream = 0; upstream < upstreams_.size(); upstream++)
		if (Health &health = upstreams_[upstream];
		    upstream != chosen && health.is_silent && health.probe_due <= now) {
			health.probe_due = now + probe_period;
			attempt(exchange, upstream, false);
		}
}

void Forwarder::receive(ChannelId channel, std::string_view message)
{
	const auto way = channels_.find(channel);
	if (way == channels_.end())
		return;
	if (message.size() < header_bytes)
		return note_mismatch(nullptr, Mismatch::parse);
	const std::uint16_t id = number_at(message, 0), flags = number_at(message, 2);
	const auto open = way->second.open.find(id);
	if (open == way->second.open.end())
		return note_stray(message);
	const auto exchange = open->second;
	const Attempt &sent = *std::ranges::find_if(exchange->attempts, [&](const Attempt &each) {
		return each.channel == channel && each.id == id;
	});
	std::string question(question_of(message));
	if ((flags & (flag::response | flag::opcode)) != flag::response || question.empty())
		return note_mismatch(&*exchange, Mismatch::parse);
	const bool is_spelt_alike = question == sent.question;
	fold(question);
	if (question.size() != sent.question.size() || !exchange->outcome.key.starts_with(question))
		return note_mismatch(&*exchange, Mismatch::question);
	// One that does not keep the case may be honest: it is asked where nobody can answer in its place.
	const bool needs_stream = !sent.is_stream && (flags & flag::truncated || !is_spelt_alike);
	auto answer =
		needs_stream || exchange->is_over ? std::nullopt : read_answer(message, parts_.filter());
	if (!answer && !needs_stream && !exchange->is_over)
		return note_mismatch(&*exchange, Mismatch::parse);
	way->second.answered = parts_.wire.now();
	take(exchange, end_attempt(*exchange, channel, id), std::move(answer));
}

// Without an answer the upstream is asked again, by stream.
void Forwarder::take(Exchanges::iterator exchange, const Attempt &attempt, std::optional<Answer> answer)
{
	Health &health = upstreams_[attempt.upstream];
	health.answered = parts_.wire.now();
	health.is_silent = false;
	health.usual_time += (health.answered - attempt.sent - health.usual_time) / 8;
	if (exchange->is_over) {
		if (exchange->attempts.empty())
			forget(exchange);
		return;
	}
	if (!answer) {
		if (exchange->attempt_count < upstreams_.size() + repeat_limit_count)
			this->attempt(exchange, attempt.upstream, true);
		return;
	}
	const bool is_final = answer->rcode == Rcode::ok || answer->rcode == Rcode::nxdomain;
	exchange->outcome.answer = std::move(answer);
	const auto next = next_upstream(*exchange);
	const bool awaits_other = std::ranges::any_of(exchange->attempts, [&](const Attempt &each) {
		return each.upstream != attempt.upstream && !upstreams_[each.upstream].is_silent;
	});
	if (!is_final && next && !upstreams_[*next].is_silent)
		go_on(exchange);
	else if (is_final || !awaits_other)
		finish(exchange);
}

void Forwarder::note_stray(std::string_view message)
{
	std::string key(question_of(message));
	fold(key);
	Exchange *meant = nullptr;
	for (key += '\0'; key.back() < key_variant_count && !meant; key.back()++)
		if (const auto found = by_key_.find(key); found != by_key_.end())
			meant = &*found->second;
	note_mismatch(meant, Mismatch::txid);
}

void Forwarder::note_mismatch(Exchange *exchange, Mismatch kind)
{
	if (exchange)
		exchange->outcome.saw_mismatch = true;
	parts_.on_mismatch(kind,
			   exchange && !exchange->is_over ? &exchange->outcome.waiters.front() : nullptr);
}

void Forwarder::on_broken(ChannelId channel)
{
	const auto way = channels_.find(channel);
	if (way == channels_.end())
		return;
	// An upstream closes streams that it has served for a while.
	if (!way->second.is_stream || way->second.answered == Instant::min())
		upstreams_[way->second.upstream].is_silent = true;
	const auto open = way->second.open;
	retire(channel);
	std::vector<Exchanges::iterator> bereft;
	for (const auto &[id, exchange] : open)
		if (end_attempt(*exchange, channel, id); exchange->attempts.empty())
			bereft.push_back(exchange);
	for (const auto exchange : bereft)
		exchange->is_over ? forget(exchange) : go_on(exchange);
}

void Forwarder::tick()
{
	const Instant now = parts_.wire.now();
	while (deadline() <= now) {
		const auto exchange = timers_.begin()->second;
		const bool is_late = now >= exchange->end;
		for (const Attempt &attempt : exchange->attempts) {
			Health &health = upstreams_[attempt.upstream];
			health.is_silent |= health.answered < attempt.sent;
			if (is_late && attempt.is_stream &&
			    channels_.at(attempt.channel).answered < attempt.sent)
				retire(attempt.channel);
		}
		if (exchange->is_over)
			forget(exchange);
		else
			is_late ? finish(exchange) : go_on(exchange);
	}
}

Instant Forwarder::deadline() const
{
	return timers_.empty() ? Instant::max() : timers_.begin()->first;
}

void Forwarder::finish(Exchanges::iterator exchange)
{
	by_key_.erase(exchange->outcome.key);
	exchange->is_over = true;
	Outcome outcome = std::move(exchange->outcome);
	exchange->outcome.key = outcome.key;
	outcome.time = parts_.wire.now() - exchange->begun;
	waiter_count_ -= outcome.waiters.size();
	if (exchange->attempts.empty() || exchanges_.size() > 2 * exchange_limit_count)
		forget(exchange);
	else
		schedule(exchange, exchange->end);
	parts_.on_outcome(std::move(outcome));
}

void Forwarder::forget(Exchanges::iterator exchange)
{
	while (!exchange->attempts.empty())
		end_attempt(*exchange, exchange->attempts.back().channel, exchange->attempts.back().id);
	if (exchange->timer != timers_.end())
		timers_.erase(exchange->timer);
	exchanges_.erase(exchange);
}

void Forwarder::schedule(Exchanges::iterator exchange, Instant due)
{
	if (exchange->timer != timers_.end())
		timers_.erase(exchange->timer);
	exchange->timer = timers_.emplace(due, exchange);
}

} // namespace neuwerk::names
