// Runs the two nghttp2 sessions of an HTTP/2 connection, and applies the bounds on the connection.
#include "proxy/protocols/http2_bridge.h"

#include "base/text.h"

#include <algorithm>

namespace neuwerk::proxy {

namespace {

constexpr std::size_t frame_header_bytes = 9;

std::string_view view_of(const std::uint8_t *bytes, std::size_t count)
{
	return {reinterpret_cast<const char *>(bytes), count};
}

inspection::Reason malformed_by(Side side)
{
	return side == client_side ? inspection::Reason::bad_request : inspection::Reason::bad_response;
}

bool ends_stream(const nghttp2_frame &frame)
{
	return (frame.hd.type == NGHTTP2_DATA || frame.hd.type == NGHTTP2_HEADERS) &&
	       (frame.hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
}

} // namespace

struct Http2Bridge::Callbacks {
	Callbacks(nghttp2_session *session, void *user)
	    : self(*static_cast<Http2Bridge *>(user)),
	      side(session == self.sessions_[client_side] ? client_side : server_side)
	{
	}

	static int on_begin_headers(nghttp2_session *session, const nghttp2_frame *frame, void *user)
	{
		const auto [self, side] = Callbacks(session, user);
		self.begin_headers(side, frame->hd.stream_id);
		return self.is_over_ ? NGHTTP2_ERR_CALLBACK_FAILURE : 0;
	}

	static int on_header(nghttp2_session *session, const nghttp2_frame *frame, const std::uint8_t *name,
			     std::size_t name_bytes, const std::uint8_t *value, std::size_t value_bytes,
			     std::uint8_t flags, void *user)
	{
		const auto [self, side] = Callbacks(session, user);
		if (Stream *stream = self.find(side, frame->hd.stream_id))
			self.add_field(side, *stream,
				       {view_of(name, name_bytes), view_of(value, value_bytes)},
				       (flags & NGHTTP2_NV_FLAG_NO_INDEX) != 0);
		return self.is_over_ ? NGHTTP2_ERR_CALLBACK_FAILURE : 0;
	}

	static int on_data(nghttp2_session *session, std::uint8_t, std::int32_t id, const std::uint8_t *bytes,
			   std::size_t count, void *user)
	{
		const auto [self, side] = Callbacks(session, user);
		self.add_data(side, id, view_of(bytes, count));
		return 0;
	}

	static int on_frame(nghttp2_session *session, const nghttp2_frame *frame, void *user)
	{
		const auto [self, side] = Callbacks(session, user);
		if (side == client_side)
			self.head_since_.reset();
		if (frame->hd.stream_id == 0)
			self.on_connection_frame(side, *frame);
		else if (Stream *stream = self.find(side, frame->hd.stream_id))
			self.on_stream_frame(side, *stream, *frame);
		return self.is_over_ ? NGHTTP2_ERR_CALLBACK_FAILURE : 0;
	}

	// nghttp2 resets the stream or ends the session automatically.
	static int on_invalid_frame(nghttp2_session *session, const nghttp2_frame *, int error, void *user)
	{
		const auto [self, side] = Callbacks(session, user);
		if (side == client_side)
			self.head_since_.reset();
		if (error == NGHTTP2_ERR_HTTP_HEADER || error == NGHTTP2_ERR_HTTP_MESSAGING)
			self.policy_.refuse(malformed_by(side), nghttp2_strerror(error), nullptr);
		return 0;
	}

	static int on_frame_sent(nghttp2_session *session, const nghttp2_frame *frame, void *user)
	{
		const auto [self, side] = Callbacks(session, user);
		if (frame->hd.type == NGHTTP2_GOAWAY && frame->goaway.error_code != NGHTTP2_NO_ERROR &&
		    !self.has_forwarded_goaway_)
			self.policy_.refuse(
				malformed_by(side),
				text("HTTP/2 error ", nghttp2_http2_strerror(frame->goaway.error_code)),
				nullptr);
		if (Stream *stream = ends_stream(*frame) ? self.find(side, frame->hd.stream_id) : nullptr)
			stream->halves[opposite(side)].is_forwarded = true;
		// A download then starts at full speed. Many parallel requests are spared this frame.
		if (side == server_side && frame->hd.type == NGHTTP2_HEADERS &&
		    self.streams_[side].size() == 1)
			self.open_window(side, *self.streams_[side].begin()->second);
		return 0;
	}

	static int on_close(nghttp2_session *session, std::int32_t id, std::uint32_t error, void *user)
	{
		const auto [self, side] = Callbacks(session, user);
		if (side == client_side) // nghttp2 does not report the end of a closed stream's header block.
			self.head_since_.reset();
		if (const auto entry = self.streams_[side].extract(id))
			self.on_closed(side, *entry.mapped(), error);
		return self.is_over_ ? NGHTTP2_ERR_CALLBACK_FAILURE : 0;
	}

	static ssize_t offer_data(nghttp2_session *session, std::int32_t id, std::uint8_t *,
				  std::size_t limit, std::uint32_t *flags, nghttp2_data_source *, void *user)
	{
		const auto [self, side] = Callbacks(session, user);
		Stream *stream = self.find(side, id);
		return stream ? self.offer_data(side, *stream, limit, *flags) : ssize_t{NGHTTP2_ERR_DEFERRED};
	}

	// nghttp2 calls this right after offer_data(). No frame is padded.
	static int write_data(nghttp2_session *session, nghttp2_frame *frame, const std::uint8_t *header,
			      std::size_t count, nghttp2_data_source *, void *user)
	{
		const auto [self, side] = Callbacks(session, user);
		Sink &output = self.transport_.output(side);
		output.write(view_of(header, frame_header_bytes));
		self.write_data(side, *self.find(side, frame->hd.stream_id), count);
		return output.queued_bytes() < queue_limit_bytes ? 0 : NGHTTP2_ERR_PAUSE;
	}

	Http2Bridge &self;
	Side side;
};

const nghttp2_data_provider *Http2Bridge::body_provider(bool has_body)
{
	static constexpr nghttp2_data_provider provider{{}, Callbacks::offer_data};
	return has_body ? &provider : nullptr;
}

Http2Bridge::Http2Bridge(Transport &transport, RequestPolicy &policy)
    : transport_(transport), policy_(policy), resets_forgiven_at_(transport.now()),
      active_at_(transport.now()), head_since_(transport.now()) // for the preface
{
	nghttp2_session_callbacks *callbacks = nullptr;
	nghttp2_option *option = nullptr;
	if (nghttp2_session_callbacks_new(&callbacks) != 0 || nghttp2_option_new(&option) != 0)
		throw std::bad_alloc();
	nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks, Callbacks::on_begin_headers);
	nghttp2_session_callbacks_set_on_header_callback(callbacks, Callbacks::on_header);
	nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, Callbacks::on_data);
	nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, Callbacks::on_frame);
	nghttp2_session_callbacks_set_on_invalid_frame_recv_callback(callbacks, Callbacks::on_invalid_frame);
	nghttp2_session_callbacks_set_on_frame_send_callback(callbacks, Callbacks::on_frame_sent);
	nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, Callbacks::on_close);
	nghttp2_session_callbacks_set_send_data_callback(callbacks, Callbacks::write_data);
	nghttp2_option_set_no_auto_window_update(option, 1);
	nghttp2_option_set_no_auto_ping_ack(option, 1);
	nghttp2_option_set_no_rfc9113_leading_and_trailing_ws_validation(option, 1); // Real servers send it.
	nghttp2_option_set_peer_max_concurrent_streams(option, first_stream_limit_count);
	nghttp2_option_set_max_continuations(option, continuation_limit_count);
	nghttp2_option_set_max_send_header_block_length(option, 2 * head_limit_bytes);
	// on_closed() has the stricter limit, which also counts the resets that a client provokes.
	nghttp2_option_set_stream_reset_rate_limit(option, std::uint64_t{10} * reset_burst_count,
						   std::uint64_t{10} * resets_per_second);
	const bool has_failed =
		nghttp2_session_server_new2(&sessions_[client_side], callbacks, this, option) != 0 ||
		nghttp2_session_client_new2(&sessions_[server_side], callbacks, this, option) != 0;
	nghttp2_option_del(option);
	nghttp2_session_callbacks_del(callbacks);
	if (has_failed)
		throw std::bad_alloc();
	for (const Side side : both_sides) {
		const nghttp2_settings_entry settings[] = {
			{NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, stream_window_bytes},
			{NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, head_limit_bytes},
			side == client_side ? nghttp2_settings_entry{NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS,
								     stream_limit_}
					    : nghttp2_settings_entry{NGHTTP2_SETTINGS_ENABLE_PUSH, 0}};
		nghttp2_submit_settings(sessions_[side], NGHTTP2_FLAG_NONE, settings, std::size(settings));
		nghttp2_session_set_local_window_size(sessions_[side], NGHTTP2_FLAG_NONE, 0,
						      connection_window_bytes);
	}
}

Http2Bridge::~Http2Bridge()
{
	for (nghttp2_session *session : sessions_)
		nghttp2_session_del(session);
}

Http2Bridge::Stream *Http2Bridge::find(Side side, std::int32_t id) const
{
	const auto found = streams_[side].find(id);
	return found == streams_[side].end() ? nullptr : found->second.get();
}

void Http2Bridge::receive(Side from, std::string_view bytes)
{
	const ssize_t result = nghttp2_session_mem_recv(
		sessions_[from], reinterpret_cast<const std::uint8_t *>(bytes.data()), bytes.size());
	if (result == NGHTTP2_ERR_BAD_CLIENT_MAGIC) {
		policy_.refuse(inspection::Reason::bad_request, "the HTTP/2 preface is invalid", nullptr);
		return receive_end(client_side, End::clean);
	}
	if (result == NGHTTP2_ERR_FLOODED || result == NGHTTP2_ERR_TOO_MANY_CONTINUATIONS)
		fail(inspection::Reason::overload, nghttp2_strerror(static_cast<int>(result)));
	else if (result < 0)
		fail(malformed_by(from), nghttp2_strerror(static_cast<int>(result)));
	else if (nghttp2_session_get_outbound_queue_size(sessions_[from]) > unsent_frame_limit_count)
		fail(inspection::Reason::overload, "the peer does not read the answers to its HTTP/2 frames");
}

void Http2Bridge::receive_end(Side from, End)
{
	if (from == server_side)
		return lose_server();
	(void)send_frames(server_side); // A client need not wait for the answer to its last request.
	is_over_ = true;
	transport_.finish(End::clean);
}

void Http2Bridge::on_connection_frame(Side from, const nghttp2_frame &frame)
{
	nghttp2_session *client = sessions_[client_side];
	has_spoken_[from] = true;
	if (frame.hd.type == NGHTTP2_PING)
		forward_ping(from, frame.ping);
	// A gRPC client pings less often after it has read the server's "too_many_pings".
	if (from == server_side && frame.hd.type == NGHTTP2_GOAWAY &&
	    !std::exchange(has_forwarded_goaway_, true))
		nghttp2_submit_goaway(
			client, NGHTTP2_FLAG_NONE, nghttp2_session_get_last_proc_stream_id(client),
			frame.goaway.error_code, frame.goaway.opaque_data, frame.goaway.opaque_data_len);
	if (from != server_side || frame.hd.type != NGHTTP2_SETTINGS)
		return;
	// A client that knows the server's limit opens another connection instead of waiting here.
	const std::uint32_t limit =
		std::clamp(nghttp2_session_get_remote_settings(sessions_[server_side],
							       NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS),
			   1U, stream_limit_count);
	const nghttp2_settings_entry entry{NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, limit};
	if (std::exchange(stream_limit_, limit) != limit)
		nghttp2_submit_settings(client, NGHTTP2_FLAG_NONE, &entry, 1);
}

// Pings keep a load balancer from closing the connection, reveal a dead peer, and measure the whole path.
void Http2Bridge::forward_ping(Side from, const nghttp2_ping &ping)
{
	const Side to = opposite(from);
	if ((ping.hd.flags & NGHTTP2_FLAG_ACK) != 0) {
		if (forwarded_ping_counts_[to] == 0)
			return;
		forwarded_ping_counts_[to]--;
		nghttp2_submit_ping(sessions_[to], NGHTTP2_FLAG_ACK, ping.opaque_data);
	} else if (has_server_ && has_spoken_[to] &&
		   forwarded_ping_counts_[from] < forwarded_ping_limit_count) {
		forwarded_ping_counts_[from]++;
		nghttp2_submit_ping(sessions_[to], NGHTTP2_FLAG_NONE, ping.opaque_data);
	} else if (const int error =
			   nghttp2_submit_ping(sessions_[from], NGHTTP2_FLAG_ACK, ping.opaque_data)) {
		fail(inspection::Reason::overload, nghttp2_strerror(error));
	}
}

void Http2Bridge::abort(const Refusal &refusal)
{
	for (const auto &[id, stream] : streams_[client_side])
		if (stream->is_admitted && !stream->halves[server_side].has_ended) {
			stream->exchange.outcome.reason = refusal.reason;
			stream->exchange.outcome.is_refused = true;
			refuse(*stream, refusal);
		}
	lose_server();
}

bool Http2Bridge::has_only_lost_streams() const
{
	return has_lost_streams_ && std::ranges::none_of(streams_[client_side], [](const auto &each) {
		       const auto &[client, server] = each.second->halves;
		       return server.has_ended && !server.is_forwarded && !client.is_gone;
	       });
}

// Complete responses are still delivered. The other streams end with the connection, as they would without
// the proxy. gRPC reports that as UNAVAILABLE, and a reset stream as INTERNAL.
void Http2Bridge::lose_server()
{
	if (!std::exchange(has_server_, false))
		return;
	for (const auto &[id, stream] : std::exchange(streams_[server_side], {})) {
		Half &server = stream->halves[server_side];
		if (server.has_ended)
			on_closed(server_side, *stream, NGHTTP2_NO_ERROR);
		else
			has_lost_streams_ |= !std::exchange(server.is_gone, true);
	}
	nghttp2_session *client = sessions_[client_side];
	nghttp2_submit_goaway(client, NGHTTP2_FLAG_NONE, nghttp2_session_get_last_proc_stream_id(client),
			      NGHTTP2_NO_ERROR, nullptr, 0);
}

// Returns whether it wrote anything.
bool Http2Bridge::send_frames(Side to)
{
	if (to == server_side && !has_server_)
		return false;
	Sink &output = transport_.output(to);
	bool has_sent = false;
	while (!is_over_ && output.queued_bytes() < queue_limit_bytes) {
		const std::size_t before = output.queued_bytes();
		const std::uint8_t *bytes = nullptr;
		const ssize_t count = nghttp2_session_mem_send(sessions_[to], &bytes);
		if (count < 0)
			fail(inspection::Reason::overload, nghttp2_strerror(static_cast<int>(count)));
		has_sent |= count > 0 || output.queued_bytes() != before;
		if (count <= 0)
			break;
		output.write(view_of(bytes, static_cast<std::size_t>(count)));
	}
	return has_sent;
}

void Http2Bridge::advance()
{
	// Sending on one side opens windows and closes streams on the other.
	for (bool has_sent = true; has_sent;) {
		has_sent = send_frames(server_side);
		if (!nghttp2_session_want_read(sessions_[server_side]) &&
		    !nghttp2_session_want_write(sessions_[server_side]))
			lose_server();
		has_sent |= send_frames(client_side);
	}
	if (!is_over_ && !nghttp2_session_want_write(sessions_[client_side]) &&
	    (!nghttp2_session_want_read(sessions_[client_side]) || has_only_lost_streams())) {
		is_over_ = true;
		transport_.finish(End::clean);
	}
}

bool Http2Bridge::wants_bytes(Side from) const
{
	return from == client_side || has_server_;
}

void Http2Bridge::recheck()
{
	// An upload can outlive the client's stream.
	for (const Side side : both_sides)
		for (const auto &[id, stream] : streams_[side])
			if (stream->is_admitted)
				if (const auto refusal = policy_.recheck(stream->exchange))
					refuse(*stream, *refusal);
}

// Streams that their reader has paused must not use up the window of the connection. nghttp2 opens it only
// when half of it has been forwarded, so it grows by twice their bytes.
void Http2Bridge::widen_window(Side from)
{
	const Side to = opposite(from);
	std::size_t paused_bytes = 0;
	for (const auto &[id, stream] : streams_[to]) {
		Half &source = stream->halves[from];
		if (!std::exchange(source.has_drained, false) &&
		    nghttp2_session_get_stream_remote_window_size(sessions_[to], id) <= 0)
			paused_bytes += source.data.size();
	}
	const auto wanted_bytes = static_cast<std::int32_t>(
		std::min<std::size_t>(connection_window_bytes + 2 * paused_bytes, NGHTTP2_MAX_WINDOW_SIZE));
	if (wanted_bytes > nghttp2_session_get_effective_local_window_size(sessions_[from]))
		nghttp2_session_set_local_window_size(sessions_[from], NGHTTP2_FLAG_NONE, 0, wanted_bytes);
}

void Http2Bridge::sweep()
{
	const Instant now = transport_.now();
	const auto seconds = std::chrono::floor<std::chrono::seconds>(now - resets_forgiven_at_);
	resets_forgiven_at_ += seconds;
	recent_reset_count_ -= static_cast<unsigned>(
		std::min<std::int64_t>(recent_reset_count_, seconds.count() * resets_per_second));
	for (const auto &[id, stream] : streams_[client_side]) {
		stop_unwanted_upload(*stream);
		for (Half &half : stream->halves)
			half.data.trim();
	}
	for (const Side side : both_sides)
		widen_window(side);
	pairs_ = std::vector<nghttp2_nv>();
	if (!streams_[client_side].empty())
		active_at_ = now;
	if (head_since_ && now - *head_since_ > head_timeout)
		fail(inspection::Reason::timeout, "the client did not complete the head of its request");
	else if (now - active_at_ > idle_timeout)
		nghttp2_session_terminate_session(sessions_[client_side], NGHTTP2_NO_ERROR);
}

std::size_t Http2Bridge::held_bytes() const
{
	std::size_t total = all_heads_bytes_;
	for (const Side to : both_sides)
		for (const auto &[id, stream] : streams_[to])
			total += stream->halves[opposite(to)].data.size() +
				 (to == client_side && stream->exchange.guard
					  ? stream->exchange.guard->memory_bytes()
					  : 0);
	return total;
}

void Http2Bridge::fail(inspection::Reason reason, std::string detail)
{
	if (std::exchange(is_over_, true))
		return;
	policy_.refuse(reason, std::move(detail), nullptr);
	transport_.reset();
}

std::unique_ptr<Bridge> make_http2_bridge(Transport &transport, RequestPolicy &policy)
{
	return std::make_unique<Http2Bridge>(transport, policy);
}

} // namespace neuwerk::proxy
