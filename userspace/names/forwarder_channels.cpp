// What a forger has to guess (RFC 5452): the port, the id, and the case of each letter. A socket serves for a
// moment only, so that a port that somebody has found is of no use.
#include "names/forwarder.h"

#include <algorithm>

namespace neuwerk::names {

namespace {

constexpr Duration socket_life = std::chrono::milliseconds(50);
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
	const Instant now = parts_.wire.now();
	ChannelId &current = upstreams_[upstream].current.at(is_stream);
	if (current != 0) {
		const Channel &channel = channels_.at(current);
		const bool is_worn = !is_stream && channels_.size() < socket_limit_count &&
				     (socket_due_ <= now || now - channel.opened > socket_life ||
				      channel.sent_count >= queries_per_socket);
		if (!is_worn && channel.open.size() < open_limit_count)
			return current;
		socket_due_ = std::clamp(socket_due_, now - socket_burst, now) + socket_interval;
		retire(current);
	}
	current = ++last_channel_;
	channels_.emplace(current, Channel{upstream, is_stream, now});
	parts_.wire.open(current, upstream, is_stream);
	return current;
}

// It takes no more questions, and is closed with its last answer.
void Forwarder::retire(ChannelId channel)
{
	const Channel &way = channels_.at(channel);
	if (ChannelId &current = upstreams_[way.upstream].current.at(way.is_stream); current == channel)
		current = 0;
	if (!way.open.empty())
		return;
	channels_.erase(channel);
	parts_.wire.close(channel);
}

void Forwarder::attempt(Exchanges::iterator exchange, std::size_t upstream, bool is_stream)
{
	is_stream |= !parts_.settings.upstreams[upstream].tls_name.empty();
	const ChannelId channel = channel_for(upstream, is_stream);
	Channel &way = channels_.at(channel);
	auto id = static_cast<std::uint16_t>(parts_.wire.random());
	while (!way.open.try_emplace(id, exchange).second)
		id++;
	way.sent_count++;
	const std::string &key = exchange->outcome.key;
	Attempt &sent = exchange->attempts.emplace_back(
		Attempt{channel, id, upstream, is_stream, parts_.wire.now(), key.substr(0, key.size() - 1)});
	if (parts_.settings.randomizes_case && !is_stream)
		mix_case(sent.question, parts_.wire);
	exchange->asked |= UpstreamSet{1} << upstream;
	exchange->attempt_count++;
	write_query(message_, id, sent.question, key);
	parts_.wire.send(channel, message_);
}

Forwarder::Attempt Forwarder::end_attempt(Exchange &exchange, ChannelId channel, std::uint16_t id)
{
	const auto found = std::ranges::find_if(exchange.attempts, [&](const Attempt &each) {
		return each.channel == channel && each.id == id;
	});
	Attempt ended = std::move(*found);
	exchange.attempts.erase(found);
	Channel &way = channels_.at(channel);
	way.open.erase(id);
	if (way.open.empty() && upstreams_[way.upstream].current[1] != channel)
		retire(channel);
	return ended;
}

} // namespace neuwerk::names
