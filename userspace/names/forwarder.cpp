// The life of an exchange. What does not fit an attempt is counted and ignored: the right answer may still
// come.
#include "names/forwarder.h"

#include <algorithm>
#include <bit>

namespace neuwerk::names {

namespace {

using namespace std::chrono_literals;

constexpr Duration probe_period = 1s;
constexpr std::size_t repeat_limit_count = 5; // attempts beyond one for each upstream
constexpr int repeats_per_timeout = 4;
constexpr std::uint64_t failing_count = 10; // consecutive errors
// Consecutive answers in another letter case. A forger would have to guess the port and the id each time.
constexpr std::uint64_t folding_count = 3;

bool is_final(const std::optional<Answer> &answer)
{
	return answer && (answer->rcode == Rcode::ok || answer->rcode == Rcode::nxdomain);
}

bool is_negative(const Answer &answer)
{
	return answer.rcode == Rcode::nxdomain || number_at(answer.message, 6) == 0;
}

} // namespace

Forwarder::Forwarder(Parts parts)
    : parts_(std::move(parts)), timeout_(std::chrono::milliseconds(parts_.settings.upstream_timeout_ms)),
      upstreams_(parts_.settings.upstreams.size())
{
}

bool Forwarder::ask(const Client &client, const Query &query, UpstreamSet upstreams)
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
		exchanges_.end(),
		{{query.key, {}, std::nullopt, false, {}}, now, now, timers_.end(), upstreams});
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
		const bool is_wanted =
			(exchange.usable & ~exchange.answered) >> upstream & 1 &&
			(!is_final(exchange.outcome.answer) || upstream < exchange.answered_by);
		if (!is_on_stream && is_wanted && (!best || rank(upstream) < rank(*best)))
			best = upstream;
	}
	return exchange.attempt_count < upstreams_.size() + repeat_limit_count ? best : std::nullopt;
}

void Forwarder::go_on(Exchanges::iterator exchange)
{
	const Instant now = parts_.wire.now();
	if (is_final(exchange->outcome.answer) && !awaits_preferred(*exchange))
		return finish(exchange);
	const auto upstream = next_upstream(*exchange);
	if (!upstream)
		return exchange->attempts.empty() ? finish(exchange) : schedule(exchange, exchange->end);
	if (exchange->asked == 0)
		probe(exchange, *upstream);
	if (!(exchange->asked >> *upstream & 1))
		exchange->end = now + timeout_;
	attempt(exchange, *upstream, false);
	schedule(exchange, std::min(exchange->end, now + timeout_ / repeats_per_timeout));
}

void Forwarder::probe(Exchanges::iterator exchange, std::size_t chosen)
{
	const Instant now = parts_.wire.now();
	for (std::size_t upstream = 0; upstream < upstreams_.size(); upstream++)
		if (Health &health = upstreams_[upstream]; upstream != chosen &&
							   exchange->usable >> upstream & 1 &&
							   health.is_silent && health.probe_due <= now) {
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
	fold(question);
	if (question.size() != sent.question.size() || !exchange->outcome.key.starts_with(question))
		return note_mismatch(&*exchange, Mismatch::question);
	const bool is_truncated = !sent.is_stream && flags & flag::truncated;
	const bool is_usable = accepts_case(sent, question_of(message), exchange->outcome.key) &&
			       !is_truncated && !exchange->is_over;
	auto answer =
		is_usable ? read_answer(message, parts_.filter(exchange->outcome.waiters.front().query.name))
			  : std::nullopt;
	if (!answer && is_usable)
		return note_mismatch(&*exchange, Mismatch::parse);
	Health &health = upstreams_[sent.upstream];
	health.answered = way->second.answered = parts_.wire.now();
	health.is_silent = false;
	const Attempt ended = end_attempt(*exchange, channel, id);
	if (answer)
		take(exchange, ended, std::move(*answer));
	else if (!exchange->is_over)
		repeat(exchange, ended.upstream, is_truncated);
	else if (exchange->attempts.empty())
		forget(exchange);
}

bool Forwarder::accepts_case(const Attempt &attempt, std::string_view echoed, std::string_view key)
{
	std::uint64_t &count = upstreams_[attempt.upstream].folded_count;
	if (!attempt.is_stream && echoed != attempt.question)
		return ++count >= folding_count;
	if (!key.starts_with(attempt.question)) // A question in lower case proves nothing.
		count = 0;
	return true;
}

// A stream cannot be forged. A datagram shows whether an upstream without TCP always changes the case.
void Forwarder::repeat(Exchanges::iterator exchange, std::size_t upstream, bool is_truncated)
{
	if (exchange->attempt_count >= upstreams_.size() + repeat_limit_count)
		return;
	if (is_truncated || upstreams_[upstream].folded_count == 1)
		attempt(exchange, upstream, true);
	if (!is_truncated)
		attempt(exchange, upstream, false);
}

bool Forwarder::awaits_preferred(const Exchange &exchange) const
{
	const std::optional<Answer> &answer = exchange.outcome.answer;
	return std::ranges::any_of(exchange.attempts, [&](const Attempt &each) {
		const Health &health = upstreams_[each.upstream];
		if (!answer || each.upstream >= exchange.answered_by ||
		    exchange.answered >> each.upstream & 1)
			return false;
		if (health.is_silent) // One slow name on an idle upstream suffices for that.
			return answer->rcode == Rcode::nxdomain &&
			       parts_.wire.now() < exchange.begun + timeout_ / repeats_per_timeout;
		return is_negative(*answer) || health.answered > exchange.begun;
	});
}

void Forwarder::take(Exchanges::iterator exchange, const Attempt &attempt, Answer received)
{
	// The preferred upstream may know the name when it is back.
	if (is_negative(received) && std::cmp_not_equal(attempt.upstream, std::countr_zero(exchange->usable)))
		received.life_s = std::min(received.life_s, own_ttl_s);
	std::optional<Answer> answer = std::move(received), &best = exchange->outcome.answer;
	Health &health = upstreams_[attempt.upstream];
	health.error_count = is_final(answer) ? 0 : health.error_count + 1;
	exchange->answered |= UpstreamSet{1} << attempt.upstream;
	if (!is_final(best) || (is_final(answer) && attempt.upstream < exchange->answered_by)) {
		best = std::move(answer);
		exchange->answered_by = attempt.upstream;
	}
	if (is_final(best)) {
		if (!awaits_preferred(*exchange))
			finish(exchange);
		return;
	}
	const auto next = next_upstream(*exchange);
	if (next && !upstreams_[*next].is_silent)
		go_on(exchange);
	else if (std::ranges::all_of(exchange->attempts, [&](const Attempt &each) {
			 return exchange->answered >> each.upstream & 1 ||
				upstreams_[each.upstream].is_silent;
		 }))
		finish(exchange);
}

bool Forwarder::is_failing(std::size_t upstream) const
{
	return upstreams_.at(upstream).error_count >= failing_count;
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
			health.is_silent |= health.answered < attempt.sent && now >= attempt.sent + timeout_;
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
