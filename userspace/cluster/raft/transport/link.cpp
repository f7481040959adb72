// Implements the outgoing stream to a peer.
#include "cluster/raft/transport/link.h"

#include "base/grpc_message.h"
#include "base/log.h"
#include "base/text.h"

namespace neuwerk::cluster {

namespace {

using std::chrono::milliseconds;

constexpr std::size_t chunk_overhead_bytes = 48; // the maximum per chunk, excluding its body

milliseconds since_zero(Instant instant)
{
	return std::chrono::duration_cast<milliseconds>(instant.time_since_epoch());
}

PeerError kind_of(int code)
{
	switch (code) {
	case stream_deadline_exceeded:
		return PeerError::timeout;
	case stream_unavailable:
	case stream_cancelled: // by the peer, which stopped
		return PeerError::transport;
	case stream_invalid_argument:
	case stream_permission_denied:
	case stream_resource_exhausted:
	case stream_failed_precondition:
	case stream_aborted:
	case stream_data_loss:
	case stream_unauthenticated:
		return PeerError::remote;
	default:
		return PeerError::other;
	}
}

} // namespace

Link::Link(Hub &hub, DialExchange dial, consensus::NodeId node, std::string endpoint)
    : hub_(hub), dial_(std::move(dial)), node_(node), endpoint_(std::move(endpoint)),
      backlog_(hub.options.limits.backlog_bytes), timer_(hub.options.election_timeout),
      take_back_count_(hub.take_back_count)
{
}

void Link::send(std::string message, bool is_append)
{
	const std::scoped_lock lock(mutex_);
	const std::size_t limit_bytes = hub_.options.limits.message_bytes;
	if (message.size() > limit_bytes)
		log::error(text("cluster: peer ", node_, ": a message of ", message.size(),
				" bytes is dropped, the limit is ", limit_bytes));
	if (retired_ || aborted_ || message.size() > limit_bytes) {
		dropped_++;
		return;
	}
	dropped_ += backlog_.push(std::move(message), is_append);
	pump();
}

void Link::tick(Instant now)
{
	std::string endpoint;
	{
		const std::scoped_lock lock(mutex_);
		if (timer_.is_long_down(now))
			dropped_ += backlog_.clear();
		if (stream_ && leave_by_ && now >= *leave_by_) {
			gave_up_ = true;
			stream_->abort();
			return;
		}
		switch (timer_.due(now)) {
		case ConnectionTimer::Action::none:
			return;
		case ConnectionTimer::Action::ping:
			wants_ping_ = true;
			timer_.pinged(now);
			pump();
			return;
		case ConnectionTimer::Action::give_up:
			gave_up_ = true;
			if (stream_)
				stream_->abort();
			return;
		case ConnectionTimer::Action::dial:
			if (stream_ || dialling_ || retired_ || aborted_)
				return;
			timer_.dialled(now);
			dialling_ = true;
			endpoint = endpoint_;
		}
	}
	dial_(endpoint, shared_from_this()); // calls opened()
}

void Link::renew()
{
	const std::scoped_lock lock(mutex_);
	if (!stream_)
		return; // the next one is a new one anyway
	leave();
	if (!greeted_) {
		is_dial_cancelled_ = true;
		stream_->abort(); // it carries nothing yet
	}
	pump();
}

void Link::leave()
{
	leaving_ = true;
	limit_stay();
}

void Link::limit_stay()
{
	if (!leave_by_)
		leave_by_ = hub_.now() + hub_.options.limits.replace_within;
}

void Link::move_to(std::string endpoint)
{
	{
		const std::scoped_lock lock(mutex_);
		if (endpoint == endpoint_)
			return;
		endpoint_ = std::move(endpoint);
	}
	renew();
	hurry();
}

void Link::hurry()
{
	const std::scoped_lock lock(mutex_);
	timer_.hurry(hub_.now());
}

void Link::retire()
{
	const std::scoped_lock lock(mutex_);
	retired_ = true;
	limit_stay(); // an evicted peer might go on talking
	if (stream_ && !greeted_)
		stream_->abort();
	if (!greeted_)
		dropped_ += backlog_.clear();
	pump();
}

void Link::abort()
{
	const std::scoped_lock lock(mutex_);
	aborted_ = true;
	dropped_ += backlog_.clear();
	refusal_ = "closed by this node";
	if (stream_)
		stream_->abort();
}

bool Link::is_finished() const
{
	const std::scoped_lock lock(mutex_);
	return (retired_ || aborted_) && !stream_ && !dialling_;
}

void Link::fill(PeerStatus &status) const
{
	const std::scoped_lock lock(mutex_);
	status.endpoint = endpoint_;
	status.connected = timer_.is_up();
	status.sent = sent_;
	status.dropped = dropped_;
	status.errors = errors_;
	status.round_trip = round_trip_;
	status.round_trips = round_trips_;
	if (peer_epoch_)
		status.clock_ahead =
			*peer_epoch_ + since_zero(hub_.now()) - milliseconds(hub_.wall_clock_ms());
	status.policy = policy_;
	status.backlog_bytes = backlog_.bytes();
	status.last_error = last_error_;
	status.is_unheard = greeted_instance_ != answered_instance_;
}

void Link::opened(Stream<v1::RaftFrame> &stream)
{
	const std::scoped_lock lock(mutex_);
	stream_ = &stream;
	dialling_ = greeted_ = leaving_ = closing_ = gave_up_ = wants_ping_ = false;
	messages_ = ping_ = 0;
	frame_.Clear();
	*frame_.mutable_hello() = hub_.hello_to(node_);
	writing_ = true;
	stream.write(frame_);
	stream.read();
	if (retired_ || aborted_)
		stream.abort();
}

void Link::arrived(v1::RaftFrame &frame)
{
	std::string certificate; // stays empty once it has been checked
	bool is_hello = false;
	{
		const std::scoped_lock lock(mutex_);
		is_hello = !greeted_;
		if (is_hello)
			certificate = stream_->peer_certificate();
	}
	// Check the peer's hello before sending any message. It may reveal a wrong peer, or a rollback of
	// this node's disk.
	if (is_hello) {
		auto greeted = hub_.greet(certificate, frame.hello(), node_);
		if (auto sound = greeted ? hub_.check_past(node_, frame.hello()) : Result<>{}; !sound)
			greeted = std::unexpected(std::move(sound.error()));
		greet(greeted, frame.hello());
	} else {
		hub_.receive_raft_state(node_, frame);
	}
	std::optional<Duration> round_trip;
	{
		const std::scoped_lock lock(mutex_);
		if (greeted_) {
			timer_.heard(hub_.now());
			round_trip = take_pong(frame);
			if (frame.leave())
				leave();
			pump();
		}
		stream_->read();
	}
	if (round_trip && hub_.events.on_round_trip)
		hub_.events.on_round_trip(node_, *round_trip);
}

void Link::greet(const Result<consensus::NodeId> &greeted, const v1::RaftHello &hello)
{
	const std::scoped_lock lock(mutex_);
	if (!greeted) {
		refusal_ = greeted.error().what;
		stream_->abort();
		return;
	}
	InboundPeer &inbound_peer = hub_.inbound_peer(node_);
	inbound_peer.feature_level = hello.feature_level();
	inbound_peer.term = hello.term();
	hub_.set_resident(node_, hello.instance());
	greeted_instance_ = hello.instance();
	greeted_ = true;
	timer_.came_up(hub_.now());
	last_error_.clear();
	if (!logged_error_.empty())
		log::info(text("cluster: connected to the member at ", endpoint_));
	logged_error_.clear();
}

std::optional<Duration> Link::take_pong(const v1::RaftFrame &frame)
{
	if (frame.pong() == 0 || frame.pong() != ping_)
		return std::nullopt;
	const Instant now = hub_.now();
	answered_instance_ = greeted_instance_;
	round_trip_ = now - pinged_at_;
	round_trips_.add(*round_trip_);
	if (frame.clock_ms() != 0)
		peer_epoch_ = milliseconds(frame.clock_ms()) - since_zero(now - *round_trip_ / 2);
	if (frame.has_policy())
		policy_ = {frame.policy().enforced(), frame.policy().known(),
			   frame.policy().fault().substr(0, PolicyReport::fault_limit_bytes),
			   frame.policy().version().substr(0, PolicyReport::fault_limit_bytes)};
	return round_trip_;
}

void Link::written()
{
	const std::scoped_lock lock(mutex_);
	writing_ = false;
	pump();
}

void Link::pump()
{
	take_back();
	if (!stream_ || !greeted_ || writing_ || closing_)
		return;
	if (fill_frame()) {
		writing_ = true;
		stream_->write(frame_);
	} else if (leaving_ || retired_) {
		closing_ = true;
		stream_->close({});
	}
}

// A partly sent message can be withdrawn only by aborting its stream.
void Link::take_back()
{
	const std::uint64_t count = hub_.take_back_count;
	if (std::exchange(take_back_count_, count) == count)
		return;
	dropped_ += backlog_.clear();
	if (cutter_ && stream_)
		stream_->abort();
}

bool Link::fill_frame()
{
	frame_.Clear();
	bool has_content = false;
	if (wants_ping_) {
		frame_.set_ping(++ping_);
		pinged_at_ = hub_.now();
		hub_.add_raft_state(frame_);
		wants_ping_ = false;
		has_content = true;
	}
	std::size_t room_bytes = hub_.options.limits.piece_bytes;
	while (room_bytes > chunk_overhead_bytes) {
		if (!cutter_) {
			auto message = leaving_ && !retired_ ? std::nullopt : backlog_.pop();
			if (!message)
				break;
			cutter_.emplace(++messages_, std::move(*message));
		}
		const Piece piece = cutter_->next(room_bytes - chunk_overhead_bytes);
		add_chunk(piece);
		room_bytes -= piece.body.size() + chunk_overhead_bytes;
		has_content = true;
		if (cutter_->is_done()) {
			cutter_.reset();
			sent_++;
		}
	}
	return has_content;
}

void Link::add_chunk(const Piece &piece)
{
	v1::RaftPiece &added = *frame_.add_pieces();
	added.set_message(piece.message);
	added.set_total_bytes(piece.total_bytes);
	added.set_offset(piece.offset);
	added.set_body(piece.body.data(), piece.body.size());
	added.set_crc32c(piece.crc32c);
}

void Link::ended(const StreamEnd &end)
{
	bool broke = false;
	{
		const std::scoped_lock lock(mutex_);
		stream_ = nullptr;
		if (greeted_)
			hub_.set_resident(node_, {});
		if (cutter_)
			dropped_++;
		cutter_.reset();
		if (retired_)
			dropped_ += backlog_.clear();
		if (std::exchange(is_dial_cancelled_, false) || (closing_ && end.code == stream_ok)) {
			timer_.ended(hub_.now());
		} else {
			break_off(end);
			broke = !aborted_ && !retired_;
		}
		refusal_.clear();
		greeted_ = writing_ = leaving_ = closing_ = gave_up_ = false;
		leave_by_.reset();
	}
	if (broke)
		hub_.events.on_unreachable(node_);
}

void Link::break_off(const StreamEnd &end)
{
	timer_.broken(hub_.now());
	PeerError kind = kind_of(end.code);
	last_error_ = parse_grpc_failure(end.what).reason;
	if (!refusal_.empty()) {
		kind = PeerError::other;
		last_error_ = refusal_;
	} else if (gave_up_) {
		kind = PeerError::timeout;
		last_error_ = "no answer in time";
	} else if (end.code == stream_ok) {
		last_error_ = "it ended the stream";
	}
	errors_[static_cast<std::size_t>(kind)]++;
	if (aborted_ || retired_ || last_error_ == logged_error_)
		return;
	logged_error_ = last_error_;
	log::warning(text("cluster: no connection to the member at ", endpoint_, ": ", last_error_));
}

} // namespace neuwerk::cluster
