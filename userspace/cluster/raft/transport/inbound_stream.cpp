// Handles incoming Exchange streams.
#include "cluster/raft/transport/inbound_stream.h"

#include "base/log.h"
#include "base/text.h"
#include "cluster/raft/transport/codec.h"

namespace neuwerk::cluster {

namespace {

// The dialling side times out earlier. This timeout covers peers that have vanished.
constexpr int timeouts_of_silence = 4;

// At most so many bytes, and no half character of UTF-8 at the end.
std::string head_of(const std::string &words, std::size_t limit_bytes)
{
	if (words.size() <= limit_bytes)
		return words;
	while (limit_bytes > 0 && (words[limit_bytes] & 0xc0) == 0x80)
		limit_bytes--;
	return words.substr(0, limit_bytes);
}

} // namespace

InboundStream::InboundStream(Hub &hub, InboundStreams &streams)
    : hub_(hub), streams_(streams), assembler_(hub.options.limits.message_bytes), heard_(hub.now())
{
}

void InboundStream::opened(Stream<v1::RaftFrame> &stream)
{
	const std::scoped_lock lock(mutex_);
	stream_ = &stream;
	stream.read();
}

void InboundStream::arrived(v1::RaftFrame &frame)
{
	const auto taken = inbound_peer_ ? take(frame) : greet(frame);
	if (!taken)
		return refuse(taken.error());
	const std::scoped_lock lock(mutex_);
	heard_ = hub_.now();
	if (frame.ping() != 0)
		pong_ = frame.ping();
	pump();
	stream_->read();
}

Result<> InboundStream::greet(const v1::RaftFrame &frame)
{
	const auto greeted = NW_TRY(hub_.greet(stream_->peer_certificate(), frame.hello(), 0));
	NW_TRY(hub_.check_no_clone(greeted, frame.hello().instance()));
	NW_TRY(hub_.check_past(greeted, frame.hello()));
	inbound_peer_ = &hub_.inbound_peer(greeted);
	inbound_peer_->feature_level = frame.hello().feature_level();
	inbound_peer_->term = frame.hello().term();
	{
		const std::scoped_lock lock(mutex_);
		node_ = greeted;
		wants_hello_ = true;
	}
	{
		// From here on an older stream delivers nothing more; its peer gave it up.
		const std::scoped_lock lock(inbound_peer_->delivering);
		inbound_peer_->current = this;
	}
	hub_.on_peer_seen(greeted);
	return {};
}

Result<> InboundStream::take(const v1::RaftFrame &frame)
{
	NW_TRY(receive_raft_state(frame));
	for (const v1::RaftPiece &piece : frame.pieces()) {
		auto message = NW_TRY(assembler_.add({piece.message(), piece.total_bytes(), piece.offset(),
						      piece.body(), piece.crc32c()}));
		if (message)
			deliver(*message);
	}
	return {};
}

// After a stall, the hello of an abandoned stream can be read later than that of its successor. The successor
// must then end, or it would answer pings for ever and deliver nothing.
Result<> InboundStream::receive_raft_state(const v1::RaftFrame &frame)
{
	const std::scoped_lock lock(inbound_peer_->delivering);
	if (inbound_peer_->current != this)
		return fail(ErrorKind::conflict, "another stream of the same node has replaced it");
	if (frame.has_standing())
		hub_.receive_raft_state(node_, frame);
	return {};
}

void InboundStream::deliver(std::string_view bytes)
{
	auto message = decode_message(bytes);
	Result<> valid;
	if (!message)
		valid = std::unexpected(message.error());
	else if (message->kind == consensus::MessageKind::snapshot)
		valid = fail(ErrorKind::invalid_argument, "a snapshot comes with its image");
	else
		valid = consensus::validate(*message, node_, hub_.options.self);
	if (!valid) {
		inbound_peer_->refused++;
		if (!std::exchange(warned_, true))
			log::warning(text("cluster: peer ", node_, ": refused: ", valid.error().what));
		return;
	}
	const std::scoped_lock lock(inbound_peer_->delivering);
	if (inbound_peer_->current != this)
		return;
	inbound_peer_->received++;
	hub_.events.on_message(std::move(*message), {});
}

void InboundStream::refuse(const Error &error)
{
	if (const std::string line = text("cluster: a stream that came in is refused: ", error.what);
	    hub_.should_log(line))
		log::warning(line);
	const std::scoped_lock lock(mutex_);
	refused_ = true;
	stream_->close(end_of(error));
}

void InboundStream::leave()
{
	const std::scoped_lock lock(mutex_);
	wants_leave_ = true;
	pump();
}

void InboundStream::pump()
{
	if (!stream_ || writing_ || refused_ || node_ == 0)
		return;
	if (!wants_hello_ && !wants_leave_ && pong_ == 0)
		return;
	frame_.Clear();
	if (wants_hello_)
		*frame_.mutable_hello() = hub_.hello_to(node_);
	frame_.set_leave(wants_leave_);
	frame_.set_pong(pong_);
	if (pong_ != 0) {
		frame_.set_clock_ms(hub_.wall_clock_ms());
		hub_.add_raft_state(frame_);
		add_policy();
	}
	wants_hello_ = wants_leave_ = false;
	pong_ = 0;
	writing_ = true;
	stream_->write(frame_);
}

void InboundStream::add_policy()
{
	if (!hub_.options.policy)
		return;
	const PolicyReport report = hub_.options.policy();
	v1::PolicyReport &told = *frame_.mutable_policy();
	told.set_enforced(report.enforced);
	told.set_known(report.known);
	told.set_version(report.version);
	told.set_fault(head_of(report.fault, PolicyReport::fault_limit_bytes));
}

void InboundStream::written()
{
	const std::scoped_lock lock(mutex_);
	writing_ = false;
	pump();
}

void InboundStream::abort(consensus::NodeId node)
{
	const std::scoped_lock lock(mutex_);
	if (stream_ && (node == 0 || node == node_))
		stream_->abort();
}

void InboundStream::tick(Instant now)
{
	const std::scoped_lock lock(mutex_);
	if (stream_ && now - heard_ >= timeouts_of_silence * hub_.options.election_timeout)
		stream_->abort();
}

void InboundStream::drained()
{
	const std::scoped_lock lock(mutex_);
	stream_->close({});
}

void InboundStream::ended(const StreamEnd &)
{
	{
		const std::scoped_lock lock(mutex_);
		stream_ = nullptr;
	}
	if (inbound_peer_) {
		const std::scoped_lock lock(inbound_peer_->delivering);
		if (inbound_peer_->current == this)
			inbound_peer_->current = nullptr;
	}
	streams_.forget(this);
}

} // namespace neuwerk::cluster
