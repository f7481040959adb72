// Runs each exchange from its first attempt to its outcome. A response that matches no attempt is counted and
// ignored, because the right one may still arrive.
#include "features/dns/proxy/forwarder.h"

#include <algorithm>
#include <bit>

namespace neuwerk::names {

namespace {

using namespace std::chrono_literals;

constexpr Duration probe_period = 1s;
constexpr std::size_t repeat_limit_count = 5; // attempts beyond one for each upstream
constexpr int repeats_per_timeout = 4, checks_per_timeout = 8;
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

Forwarder::Forwarder(Dependencies deps)
    : deps_(std::move(deps)), timeout_(std::chrono::milliseconds(deps_.settings.upstream_timeout_ms)),
      upstreams_(deps_.settings.upstreams.size())
{
}

bool Forwarder::ask(Waiter waiter, UpstreamSet upstreams)
{
	const auto known = by_key_.find(waiter.query.key);
	if (waiter_count_ >= waiter_limit_count ||
	    (known == by_key_.end() && by_key_.size() >= exchange_limit_count))
		return false;
	waiter_count_++;
	if (known != by_key_.end()) {
		known->second->outcome.waiters.push_back(std::move(waiter));
		return true;
	}
	const Instant now = deps_.wire.now();
	const auto exchange = exchanges_.insert(
		exchanges_.end(),
		{{waiter.query.key, {}, std::nullopt, false, {}}, now, now, timers_.end(), upstreams});
	exchange->outcome.waiters.push_back(std::move(waiter));
	by_key_.emplace(exchange->outcome.key, exchange);
	advance(exchange);
	return true;
}

// Prefers an upstream that was not asked yet. A query on a stream is not repeated.
std::optional<std::size_t> Forwarder::next_upstream(const Exchange &exchange) const
{
	std::optional<std::size_t> best;
	const auto rank = [&](std::size_t upstream) {
		return std::tuple((exchange.asked >> upstream & 1) != 0, upstreams_[upstream].is_silent,
				  upstreams_[upstream].is_suspect);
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

void Forwarder::advance(Exchanges::iterator exchange)
{
	const Instant now = deps_.wire.now();
	if (is_final(exchange->outcome.answer) && !awaits_preferred(*exchange))
		return finish(exchange);
	const auto upstream = next_upstream(*exchange);
	if (!upstream)
		return exchange->attempts.empty() ? finish(exchange) : schedule(exchange, exchange->end);
	if (exchange->asked == 0)
		probe(exchange, *upstream);
	const bool is_first = !(exchange->asked >> *upstream & 1);
	if (is_first)
		exchange->end = now + timeout_;
	attempt(exchange, *upstream, false);
	exchange->retry_due =
		std::min(exchange->end, exchange->attempts.back().sent + timeout_ / repeats_per_timeout);
	const bool has_fallback = exchange->usable >> *upstream > 1;
	schedule(exchange,
		 is_first && has_fallback ? now + timeout_ / checks_per_timeout : exchange->retry_due);
}

// Asks for the NS records of the root without recursion, which a server answers or refuses at once. An
// upstream that has never answered has no health to confirm.
void Forwarder::check_health(const Exchange &exchange)
{
	const Instant now = deps_.wire.now();
	for (const Attempt &open : exchange.attempts) {
		Health &health = upstreams_[open.upstream];
		if (health.is_silent || health.alive == Instant::min() || health.alive > exchange.begun ||
		    now < health.check_due)
			continue;
		health.check_due = now + timeout_ / checks_per_timeout;
		const auto check = exchanges_.insert(
			exchanges_.end(), {{own_query("", type::ns).key, {}, std::nullopt, false, {}},
					   now,
					   now + timeout_,
					   timers_.end(),
					   0});
		check->is_over = check->is_health_check = true;
		attempt(check, open.upstream, false);
		schedule(check, check->end);
	}
}

// A server that answers only health checks must still become silent.
void Forwarder::note_response(const Exchange &exchange, const Attempt &attempt)
{
	Health &health = upstreams_[attempt.upstream];
	health.alive = channels_.at(attempt.channel).answered = deps_.wire.now();
	health.is_suspect = false;
	if (exchange.is_health_check)
		return;
	health.answered = health.alive;
	health.response_time = health.alive - attempt.sent;
	health.is_silent = false;
}

void Forwarder::probe(Exchanges::iterator exchange, std::size_t chosen)
{
	const Instant now = deps_.wire.now();
	for (std::size_t upstream = 0; upstream < upstreams_.size(); upstream++)
		if (Health &health = upstreams_[upstream];
		    upstream != chosen && exchange->usable >> upstream & 1 &&
		    (health.is_silent || (health.is_suspect && upstream < chosen)) &&
		    health.probe_due <= now) {
			health.probe_due = now + probe_period;
			attempt(exchange, upstream, false);
		}
}

void Forwarder::receive(ChannelId channel, std::string_view message)
{
	const auto state = channels_.find(channel);
	if (state == channels_.end())
		return;
	if (message.size() < header_bytes)
		return note_mismatch(nullptr, Mismatch::parse);
	const std::uint16_t id = number_at(message, 0), flags = number_at(message, 2);
	const auto open = state->second.open.find(id);
	if (open == state->second.open.end())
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
		is_usable ? read_answer(message, deps_.filter(exchange->outcome.waiters.front().query.name))
			  : std::nullopt;
	if (!answer && is_usable)
		return note_mismatch(&*exchange, Mismatch::parse);
	note_response(*exchange, sent);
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

// A suspect upstream may know a name that a later upstream does not.
bool Forwarder::needs_skipped_upstream(const Exchange &exchange) const
{
	const std::optional<Answer> &answer = exchange.outcome.answer;
	for (std::size_t upstream = 0; upstream < exchange.answered_by; upstream++)
		if ((exchange.usable & ~exchange.asked) >> upstream & 1 && !upstreams_[upstream].is_silent)
			return answer && is_negative(*answer);
	return false;
}

bool Forwarder::awaits_preferred(const Exchange &exchange) const
{
	if (needs_skipped_upstream(exchange))
		return true;
	const std::optional<Answer> &answer = exchange.outcome.answer;
	return std::ranges::any_of(exchange.attempts, [&](const Attempt &each) {
		const Health &health = upstreams_[each.upstream];
		if (!answer || each.upstream >= exchange.answered_by ||
		    exchange.answered >> each.upstream & 1)
			return false;
		if (health.is_silent) // One slow name on an idle upstream suffices for that.
			return answer->rcode == Rcode::nxdomain &&
			       deps_.wire.now() < exchange.begun + timeout_ / repeats_per_timeout;
		return is_negative(*answer) || !health.is_suspect;
	});
}

void Forwarder::take(Exchanges::iterator exchange, const Attempt &attempt, Answer received)
{
	// The preferred upstream may know the name when it is back.
	if (is_negative(received) && std::cmp_not_equal(attempt.upstream, std::countr_zero(exchange->usable)))
		limit_ttl(received, own_ttl_s);
	std::optional<Answer> answer = std::move(received), &best = exchange->outcome.answer;
	Health &health = upstreams_[attempt.upstream];
	health.error_count = is_final(answer) ? 0 : health.error_count + 1;
	exchange->answered |= UpstreamSet{1} << attempt.upstream;
	if (!is_final(best) || (is_final(answer) && attempt.upstream < exchange->answered_by)) {
		best = std::move(answer);
		exchange->answered_by = attempt.upstream;
	}
	if (is_final(best)) {
		if (needs_skipped_upstream(*exchange))
			advance(exchange);
		else if (!awaits_preferred(*exchange))
			finish(exchange);
		return;
	}
	const auto next = next_upstream(*exchange);
	if (next && !upstreams_[*next].is_silent)
		advance(exchange);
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
	deps_.on_mismatch(kind,
			  exchange && !exchange->is_over ? &exchange->outcome.waiters.front() : nullptr);
}

void Forwarder::on_broken(ChannelId channel)
{
	const auto state = channels_.find(channel);
	if (state == channels_.end())
		return;
	// An upstream closes streams that it has served for a while.
	if (!state->second.is_stream || state->second.answered == Instant::min())
		upstreams_[state->second.upstream].is_silent = true;
	const auto open = state->second.open;
	retire(channel);
	std::vector<Exchanges::iterator> orphaned;
	for (const auto &[id, exchange] : open)
		if (end_attempt(*exchange, channel, id); exchange->attempts.empty())
			orphaned.push_back(exchange);
	for (const auto exchange : orphaned)
		exchange->is_over ? forget(exchange) : advance(exchange);
}

void Forwarder::tick()
{
	const Instant now = deps_.wire.now();
	while (deadline() <= now) {
		const auto exchange = timers_.begin()->second;
		if (!exchange->is_over && now < exchange->retry_due) {
			check_health(*exchange);
			schedule(exchange, exchange->retry_due);
			continue;
		}
		const bool is_late = now >= exchange->end;
		for (const Attempt &attempt : exchange->attempts) {
			Health &health = upstreams_[attempt.upstream];
			health.is_suspect |= health.alive <= exchange->begun &&
					     now - attempt.sent >= std::max(timeout_ / repeats_per_timeout,
									    2 * health.response_time);
			health.is_silent |= health.answered < attempt.sent && now >= attempt.sent + timeout_;
			if (is_late && attempt.is_stream &&
			    channels_.at(attempt.channel).answered < attempt.sent)
				retire(attempt.channel);
		}
		if (exchange->is_over)
			forget(exchange);
		else
			is_late ? finish(exchange) : advance(exchange);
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
	outcome.time = deps_.wire.now() - exchange->begun;
	waiter_count_ -= outcome.waiters.size();
	if (exchange->attempts.empty() || exchanges_.size() > 2 * exchange_limit_count) {
		forget(exchange);
	} else {
		exchange->outcome.key = outcome.key;
		schedule(exchange, exchange->end);
	}
	deps_.on_outcome(std::move(outcome));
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
	exchange->timer = timers_.emplace_hint(timers_.end(), due, exchange);
}

} // namespace neuwerk::names
