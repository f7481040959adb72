// Implements the phases of a handshake. Positions are offsets in the streams, so sequence numbers may wrap.
#include "dataplane/inspector/handshake.h"

#include <algorithm>

namespace neuwerk::dataplane {

namespace {

using inspection::Protocol;
using HelloKind = tls::ParsedHello::Kind;

constexpr std::int64_t everything = INT64_MAX;
constexpr auto stream_end = static_cast<std::int64_t>(tls::Stream::limit_bytes);

} // namespace

Handshake::Handshake(std::uint32_t client_first, std::optional<std::uint32_t> server_first)
    : client_first_(client_first), server_first_(server_first)
{
}

bool Handshake::began_with(const Segment &syn_ack) const
{
	return client_first_ == syn_ack.acknowledgement() && server_first_ == syn_ack.sequence() + 1;
}

std::int64_t Handshake::client_offset(std::uint32_t sequence) const
{
	return static_cast<std::int32_t>(sequence - client_first_);
}

std::int64_t Handshake::server_offset(std::uint32_t sequence) const
{
	return static_cast<std::int32_t>(sequence - server_first_.value_or(sequence));
}

bool Handshake::may_hold(const Segment &segment) const
{
	return client_held_.size() + server_held_.size() < held_limit_count &&
	       held_bytes_ + segment.payload.size() <= held_limit_bytes;
}

nw_verdict Handshake::from_client(Segment segment, std::uint64_t now_ns)
{
	if (segment.has(NW_SEEN_RST) && segment.payload.empty())
		return NW_UNDECIDED;
	if (segment.has(NW_SEEN_RST) || !segment.has(NW_SEEN_ACK))
		return NW_VERDICT_dropped_uninspectable;
	server_first_ = server_first_.value_or(segment.acknowledgement());
	// With SYN cookies, another acknowledgement could complete a connection with other sequence numbers.
	const std::int64_t acknowledged = server_offset(segment.acknowledgement());
	if (acknowledged < 0 || acknowledged > server_forwarded_end_)
		return NW_VERDICT_dropped_uninspectable;
	if (segment.has(Segment::urgent_flag)) // The server would take a byte out of the stream.
		ask(Topic::unreadable);
	const std::int64_t begin = client_offset(segment.sequence()),
			   end = begin + std::ssize(segment.payload);
	if (begin == end)
		return segment.has(Segment::urgent_flag) ? NW_VERDICT_dropped_uninspectable : NW_UNDECIDED;
	if (begin < 0)
		return NW_VERDICT_dropped_uninspectable;
	if (end > released_end_ && (end > stream_end || !may_hold(segment)))
		return NW_VERDICT_dropped_poller_busy; // TCP sends it again.
	if (waiting_since_ns_ == 0)
		waiting_since_ns_ = now_ns;
	// A keep-alive may carry any value in a byte that the server has already.
	const bool is_new =
		end > acknowledged_end_ && client_.add(static_cast<std::size_t>(begin), segment.payload);
	if (client_.is_contradicted())
		ask(Topic::unreadable);
	if (end <= released_end_) {
		forwarded_end_ = std::max(forwarded_end_, end);
		return NW_UNDECIDED;
	}
	if (begin < released_end_)
		released_.push_back(segment.slice(0, static_cast<std::size_t>(released_end_ - begin)));
	if (is_new) {
		held_bytes_ += segment.payload.size();
		client_held_.push_back(std::move(segment));
		read(now_ns);
	}
	return NW_VERDICT_held_for_tls;
}

nw_verdict Handshake::from_server(Segment segment, std::uint64_t now_ns)
{
	if (segment.has(NW_SEEN_RST))
		return NW_UNDECIDED;
	const std::uint32_t sequence = segment.sequence() + segment.has(NW_SEEN_SYN);
	server_first_ = server_first_.value_or(sequence);
	const std::int64_t begin = server_offset(sequence), end = begin + std::ssize(segment.payload);
	const bool is_read = begin < end && phase_ != Phase::delivery;
	if (is_read && (begin < 0 || begin >= stream_end))
		return NW_VERDICT_dropped_poller_busy;
	if (is_read && !may_server_speak_) {
		if (!may_hold(segment))
			return NW_VERDICT_dropped_poller_busy;
		held_bytes_ += segment.payload.size();
		server_held_.push_back(std::move(segment));
		read(now_ns);
		return NW_VERDICT_held_for_tls;
	}
	if (begin < end || segment.has(NW_SEEN_FIN))
		server_forwarded_end_ = std::max(server_forwarded_end_, end + segment.has(NW_SEEN_FIN));
	if (segment.has(NW_SEEN_ACK))
		acknowledged_end_ =
			std::max(acknowledged_end_,
				 std::min(client_offset(segment.acknowledgement()), forwarded_end_));
	if (is_read && server_segment_count_++ < server_segment_limit_count)
		server_.add(static_cast<std::size_t>(begin), segment.payload);
	if (is_read || phase_ == Phase::delivery)
		read(now_ns);
	return NW_UNDECIDED;
}

void Handshake::read(std::uint64_t now_ns)
{
	for (std::optional<Phase> before; topic_ == Topic::none && before != phase_;) {
		before = phase_;
		if (phase_ == Phase::first_bytes)
			read_first_bytes();
		else if (phase_ == Phase::server_flight)
			read_server_flight(now_ns);
		else if (phase_ == Phase::second_hello)
			read_second_hello(now_ns);
		else if (acknowledged_end_ >= read_end_)
			phase_ = Phase::done;
	}
	if (phase_ == Phase::done)
		release_until(everything);
}

void Handshake::read_first_bytes()
{
	if (!server_held_.empty())
		return ask(Topic::banner);
	if (client_.is_empty() && server_forwarded_end_ >= banner_limit_bytes) {
		phase_ = Phase::done;
		return;
	}
	const auto [parsed, end_bytes] = tls::read_first_hello(client_.prefix());
	if (parsed.kind == HelloKind::incomplete)
		return;
	if (parsed.kind == HelloKind::unreadable)
		return ask(Topic::unreadable);
	metadata_.protocol = parsed.is_other_protocol ? Protocol::other : Protocol::tls;
	metadata_.name = parsed.name;
	read_end_ = static_cast<std::int64_t>(parsed.is_other_protocol ? client_.prefix().size() : end_bytes);
	ask(Topic::first_bytes);
}

void Handshake::read_server_flight(std::uint64_t now_ns)
{
	using Kind = tls::ServerFlight::Kind;
	tls::ServerFlight flight = tls::read_server_flight(server_.prefix());
	if (flight.has_retry && !has_second_hello_)
		return enter(Phase::second_hello, now_ns);
	if (server_.is_contradicted() || server_segment_count_ > server_segment_limit_count)
		flight = {Kind::unreadable};
	if (flight.kind == Kind::incomplete)
		return;
	metadata_.handshake = flight.kind == Kind::hidden ? TlsMetadata::Handshake::hidden
							  : TlsMetadata::Handshake::visible;
	metadata_.chain = std::move(flight.chain);
	if (needs_certificate_)
		ask(Topic::certificate);
	else
		enter(Phase::delivery, now_ns);
}

void Handshake::read_second_hello(std::uint64_t now_ns)
{
	const auto [parsed, end_bytes] =
		tls::read_second_hello(client_.prefix().substr(static_cast<std::size_t>(read_end_)));
	const bool is_complete = parsed.kind != HelloKind::incomplete;
	if (is_complete && (parsed.kind == HelloKind::unreadable || parsed.name != metadata_.name)) {
		metadata_.name = parsed.name.empty() ? metadata_.name : parsed.name; // for the report
		return ask(Topic::unreadable);
	}
	read_end_ += static_cast<std::int64_t>(end_bytes);
	release_until(read_end_);
	if (is_complete) {
		has_second_hello_ = true;
		enter(Phase::server_flight, now_ns);
	}
}

void Handshake::enter(Phase phase, std::uint64_t now_ns)
{
	phase_ = phase;
	waiting_since_ns_ = now_ns;
	if (phase == Phase::delivery)
		release_until(everything);
}

void Handshake::ask(Topic topic)
{
	if (topic_ == Topic::unreadable)
		return;
	topic_ = topic;
	question_count_++;
	if (topic == Topic::unreadable) {
		metadata_.protocol = Protocol::unreadable;
		released_end_ = 0;
		released_.clear();
	}
}

void Handshake::release_until(std::int64_t end)
{
	released_end_ = end;
	std::ranges::stable_sort(client_held_, {},
				 [&](const Segment &each) { return client_offset(each.sequence()); });
	for (Segment &segment : std::exchange(client_held_, {})) {
		const std::int64_t begin = client_offset(segment.sequence());
		if (begin + std::ssize(segment.payload) <= end) {
			held_bytes_ -= segment.payload.size();
			released_.push_back(std::move(segment));
			continue;
		}
		if (begin < end)
			released_.push_back(segment.slice(0, static_cast<std::size_t>(end - begin)));
		client_held_.push_back(std::move(segment));
	}
}

std::uint32_t Handshake::question() const
{
	return topic_ == Topic::none ? 0 : question_count_;
}

void Handshake::on_answer(const TlsAnswer &answer, std::uint64_t now_ns)
{
	const Topic topic = std::exchange(topic_, Topic::none);
	if (topic != Topic::banner) // A grant for another protocol says nothing about a later name.
		answer.complete(metadata_);
	// The server spoke while the client's bytes were in question, so its bytes need their own verdict.
	if (topic == Topic::first_bytes && metadata_.protocol == Protocol::tls && !server_held_.empty()) {
		metadata_ = {.is_known = true};
		return ask(Topic::banner);
	}
	may_server_speak_ = true;
	for (Segment &segment : std::exchange(server_held_, {})) {
		held_bytes_ -= segment.payload.size();
		released_.push_back(std::move(segment));
	}
	if (topic == Topic::unreadable) {
		phase_ = Phase::done;
	} else if (topic == Topic::first_bytes && metadata_.protocol == Protocol::tls) {
		needs_certificate_ = answer.verdict.step == inspection::Verdict::Step::needs_certificate;
		enter(Phase::server_flight, now_ns);
		release_until(read_end_);
	} else if (topic != Topic::banner) {
		enter(Phase::delivery, now_ns);
	}
	read(now_ns);
}

bool Handshake::check_time(std::uint64_t now_ns)
{
	if (topic_ != Topic::none || waiting_since_ns_ == 0)
		return true;
	if (phase_ != Phase::first_bytes && phase_ != Phase::second_hello)
		return now_ns < waiting_since_ns_ + server_timeout_ns;
	if (now_ns >= waiting_since_ns_ + hello_timeout_ns) {
		has_timed_out_ = true;
		ask(Topic::unreadable);
	}
	return true;
}

std::vector<Segment> Handshake::take_released()
{
	return std::exchange(released_, {});
}

std::vector<Segment> Handshake::take_held()
{
	std::vector<Segment> held = std::exchange(client_held_, {});
	std::ranges::move(std::exchange(server_held_, {}), std::back_inserter(held));
	held_bytes_ = 0;
	return held;
}

bool Handshake::is_done() const
{
	return phase_ == Phase::done;
}

bool Handshake::has_timed_out() const
{
	return has_timed_out_;
}

const TlsMetadata &Handshake::metadata() const
{
	return metadata_;
}

std::size_t Handshake::memory_bytes() const
{
	return client_.memory_bytes() + server_.memory_bytes() + held_bytes_ + metadata_.chain.size() +
	       (client_held_.size() + server_held_.size()) * sizeof(Segment);
}

std::optional<Handshake::Sequences> Handshake::sequences() const
{
	if (!server_first_)
		return {};
	return Sequences{client_first_ + static_cast<std::uint32_t>(forwarded_end_),
			 *server_first_ + static_cast<std::uint32_t>(server_forwarded_end_)};
}

} // namespace neuwerk::dataplane
