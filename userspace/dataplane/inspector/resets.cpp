// Writes the segments that end a connection, with the addresses that each end sees.
#include "dataplane/inspector/resets.h"

#include "path/flow.h"

#include <algorithm>

namespace neuwerk::dataplane {

namespace {

constexpr int timers_per_round = 32;

nw_wire_tcp tcp_header(unsigned flags, std::uint32_t sequence, std::uint32_t acknowledgement)
{
	return {.sequence_be = NW_BE32(sequence),
		.acknowledgement_be = NW_BE32(acknowledgement),
		.flags = static_cast<__u8>(flags | NW_SEEN_ACK)};
}

nw_tuple reversed(nw_tuple tuple)
{
	std::swap(tuple.source, tuple.destination);
	std::swap(tuple.source_port_be, tuple.destination_port_be);
	return tuple;
}

} // namespace

TlsDecision decision_of(const TlsAnswer &answer)
{
	const inspection::Verdict &verdict = answer.verdict;
	return {verdict.decision, answer.generation, static_cast<std::uint8_t>(verdict.reason),
		verdict.detail};
}

TlsDecision refusal_for(inspection::Reason reason)
{
	TlsDecision refusal{.reason = static_cast<std::uint8_t>(reason)};
	refusal.decision.verdict = reason == inspection::Reason::no_proxy ? NW_VERDICT_dropped_no_proxy
									  : NW_VERDICT_dropped_uninspectable;
	return refusal;
}

void Resets::begin(const TcpFlow &flow, std::optional<Handshake::Sequences> sequences, std::uint64_t now_ns)
{
	if (!sequences && flows_.is_elsewhere(flow, now_ns)) {
		flows_.set_kind(flow, NW_LINE_RESETTING); // Only a packet that arrives here is answered.
		ends_.push_back({flow.tuple(), now_ns + linger_ns});
		return;
	}
	start_timers(flow, now_ns);
	if (sequences) {
		send(flow, false, tcp_header(NW_SEEN_RST, sequences->server, sequences->client));
		send(flow, true, tcp_header(NW_SEEN_RST, sequences->client, sequences->server));
	} else {
		provoke(flow);
	}
}

void Resets::begin_with_reply(const TcpFlow &flow, Handshake::Sequences sequences,
			      std::uint32_t acknowledgement, std::string reply, std::uint64_t now_ns)
{
	if (retries_.size() < flow_limit_count)
		replied_.insert(flow.tuple());
	start_timers(flow, now_ns);
	nw_wire_tcp fin = tcp_header(NW_SEEN_FIN, sequences.server, acknowledgement);
	fin.window_be = UINT16_MAX;
	send(flow, false, fin, std::move(reply));
	send(flow, true, tcp_header(NW_SEEN_RST, sequences.client, sequences.server));
}

void Resets::start_timers(const TcpFlow &flow, std::uint64_t now_ns)
{
	flows_.set_kind(flow, NW_LINE_RESETTING);
	if (retries_.size() < flow_limit_count)
		retries_.push_back({flow.tuple(), now_ns + retry_ns});
	ends_.push_back({flow.tuple(), now_ns + linger_ns});
}

void Resets::answer(const TcpFlow &flow, bool is_inbound, const Segment &segment)
{
	if (segment.has(NW_SEEN_RST) || !segment.has(NW_SEEN_ACK) ||
	    (!is_inbound && replied_.contains(flow.tuple())))
		return;
	send(flow, is_inbound, tcp_header(NW_SEEN_RST, segment.acknowledgement(), segment.sequence()));
}

void Resets::refuse(const Segment &segment)
{
	if (segment.has(NW_SEEN_RST))
		return;
	const auto end = static_cast<std::uint32_t>(segment.sequence() + segment.has(NW_SEEN_SYN) +
						    segment.has(NW_SEEN_FIN) + segment.payload.size());
	Segment reset{.tuple = reversed(segment.tuple), .tcp = tcp_header(NW_SEEN_RST, 0, end)};
	if (segment.has(NW_SEEN_ACK))
		reset.tcp = {.sequence_be = segment.tcp.acknowledgement_be, .flags = NW_SEEN_RST};
	std::ranges::copy(segment.ethernet.source, reset.ethernet.destination);
	std::ranges::copy(segment.ethernet.destination, reset.ethernet.source);
	frames_.push_back({InspectorFrame::Fate::sent, segment.port, reset.frame()});
}

// A window is at most 2^30 bytes, so one of the two numbers lies outside it.
void Resets::provoke(const TcpFlow &flow)
{
	if (flow.is_closed())
		return;
	for (const bool to_server : {false, true})
		for (const std::uint32_t sequence : {0u, 1u << 31})
			send(flow, to_server, tcp_header(0, sequence, 0));
}

void Resets::send(const TcpFlow &flow, bool to_server, const nw_wire_tcp &tcp, std::string payload)
{
	const auto hop = flows_.next_hop(to_server ? flow.out : flow.in);
	if (!hop || (to_server && !flows_.gets_replies(flow)))
		return;
	Segment segment{
		.tuple = reversed(to_server ? nw_inbound_tuple(&flow.out, &flows_.config()) : flow.tuple()),
		.tcp = tcp,
		.payload = std::move(payload)};
	std::ranges::copy(hop->destination_mac, segment.ethernet.destination);
	std::ranges::copy(hop->source_mac, segment.ethernet.source);
	frames_.push_back({InspectorFrame::Fate::sent, hop->port, segment.frame()});
}

// Returns nothing if the flow has ended, or a new connection has its tuple.
std::optional<TcpFlow> Resets::take(std::deque<Timer> &timers)
{
	const auto flow = flows_.find(timers.front().tuple);
	replied_.erase(timers.front().tuple);
	timers.pop_front();
	return flow && flow->is(NW_LINE_RESETTING) ? flow : std::nullopt;
}

void Resets::advance(std::uint64_t now_ns)
{
	const auto is_due = [&](const std::deque<Timer> &timers) {
		return !timers.empty() && timers.front().due_ns <= now_ns;
	};
	for (int i = 0; i < timers_per_round && is_due(retries_); i++)
		if (const auto flow = take(retries_))
			provoke(*flow);
	for (int i = 0; (i < timers_per_round && is_due(ends_)) || ends_.size() > flow_limit_count; i++)
		if (const auto flow = take(ends_))
			flows_.end(*flow, now_ns);
}

std::uint64_t Resets::next_due_ns() const
{
	return std::min(retries_.empty() ? UINT64_MAX : retries_.front().due_ns,
			ends_.empty() ? UINT64_MAX : ends_.front().due_ns);
}

} // namespace neuwerk::dataplane
