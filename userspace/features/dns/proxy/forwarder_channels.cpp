// Randomises the source port, the id and the letter case of each query (RFC 5452). A socket is used only
// briefly, so a discovered port is of no use to a forger.
#include "features/dns/proxy/forwarder.h"

#include <algorithm>

namespace neuwerk::names {

namespace {

constexpr Duration socket_lifetime = std::chrono::milliseconds(50);
// Each query gets its own source port, up to 500 a second with a burst of 500.
constexpr Duration socket_interval = std::chrono::milliseconds(2), socket_burst = std::chrono::seconds(1);
constexpr std::size_t queries_per_socket = 1024, open_limit_count = 1 << 15; // half of all ids

void mix_case(std::string &question, Wire &wire)
{
	std::uint64_t bits = 0;
	for (std::size_t at = 0; at + 4 < question.size(); at++, bits >>= 1) {
		if (at % 64 == 0)
			bits = wire.random();
		if (bits & 1 && question[at] >= 'a' && question[at] <= 'z')
			question[at] = static_cast<char>(question[at] - 'a' + 'A');
	}
}

} // namespace

ChannelId Forwarder::channel_for(std::size_t upstream, bool is_stream)
{
	const Instant now = deps_.wire.now();
	ChannelId &current = upstreams_[upstream].current.at(is_stream);
	if (current != 0) {
		const Channel &channel = channels_.at(current);
		const bool is_worn = !is_stream && channels_.size() < socket_limit_count &&
				     (socket_due_ <= now || now - channel.opened > socket_lifetime ||
				      channel.sent_count >= queries_per_socket);
		if (!is_worn && channel.open.size() < open_limit_count)
			return current;
		socket_due_ = std::clamp(socket_due_, now - socket_burst, now) + socket_interval;
		retire(current);
	}
	current = ++last_channel_;
	channels_.emplace(current, Channel{upstream, is_stream, now});
	deps_.wire.open(current, upstream, is_stream);
	return current;
}

// A retired channel takes no new queries, and closes after its last answer.
void Forwarder::retire(ChannelId channel)
{
	const Channel &state = channels_.at(channel);
	if (ChannelId &current = upstreams_[state.upstream].current.at(state.is_stream); current == channel)
		current = 0;
	if (!state.open.empty())
		return;
	channels_.erase(channel);
	deps_.wire.close(channel);
}

void Forwarder::attempt(Exchanges::iterator exchange, std::size_t upstream, bool is_stream)
{
	is_stream |= !deps_.settings.upstreams[upstream].tls_name.empty();
	const ChannelId channel = channel_for(upstream, is_stream);
	Channel &state = channels_.at(channel);
	auto id = static_cast<std::uint16_t>(deps_.wire.random());
	while (!state.open.try_emplace(id, exchange).second)
		id++;
	state.sent_count++;
	const std::string &key = exchange->outcome.key;
	Attempt &sent = exchange->attempts.emplace_back(
		Attempt{channel, id, upstream, is_stream, deps_.wire.now(), key.substr(0, key.size() - 1)});
	if (deps_.settings.randomizes_case && !is_stream)
		mix_case(sent.question, deps_.wire);
	exchange->asked |= UpstreamSet{1} << upstream;
	exchange->attempt_count++;
	write_query(message_, id, sent.question, key);
	if (exchange->is_health_check)
		set_number(message_, 2, 0); // no flags, so no recursion
	deps_.wire.send(channel, message_);
}

Forwarder::Attempt Forwarder::end_attempt(Exchange &exchange, ChannelId channel, std::uint16_t id)
{
	const auto found = std::ranges::find_if(exchange.attempts, [&](const Attempt &each) {
		return each.channel == channel && each.id == id;
	});
	Attempt ended = std::move(*found);
	exchange.attempts.erase(found);
	Channel &state = channels_.at(channel);
	state.open.erase(id);
	if (state.open.empty() && upstreams_[state.upstream].current[1] != channel)
		retire(channel);
	return ended;
}

} // namespace neuwerk::names
