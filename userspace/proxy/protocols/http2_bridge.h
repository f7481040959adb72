// Pairs each HTTP/2 stream of the client with one stream to the server.
//
// A sender's window follows that of the reader on the other side, so the windows bound the memory.
// http2_bridge.cpp has the connection and nghttp2's callbacks, and http2_streams.cpp the lifecycle of a
// stream.
#pragma once

#include "proxy/protocols/bridge.h"
#include "proxy/protocols/buffer.h"
#include "proxy/protocols/limits.h"

#include <nghttp2/nghttp2.h>

#include <unordered_map>

namespace neuwerk::proxy {

class Http2Bridge final : public Bridge {
public:
	Http2Bridge(Transport &transport, RequestPolicy &policy);
	~Http2Bridge() override;

	void receive(Side from, std::string_view bytes) override;
	void receive_end(Side from, End end) override;
	void advance() override;
	[[nodiscard]] bool wants_bytes(Side from) const override;
	void recheck() override;
	void abort(const Refusal &refusal) override;
	void sweep() override;
	[[nodiscard]] std::size_t held_bytes() const override;

private:
	struct Callbacks;

	// The stream on one side, and the message that comes from there.
	struct Half {
		std::int32_t id = 0; // 0: it was never opened
		Fields trailers;
		std::vector<std::size_t> never_indexed; // positions in the header block being read
		Buffer data;
		bool has_head = false, has_ended = false;
		bool is_forwarded = false; // The end of the message has left on the other side.
		bool has_drained = false;  // Some of `data` has left since the last sweep.
		bool is_gone = false;      // closed, or being reset
	};
	struct Stream {
		explicit Stream(Http2Bridge &owner) : bridge(owner) {}
		Stream(const Stream &) = delete;
		~Stream()
		{
			bridge.all_heads_bytes_ -= heads_bytes;
			bridge.policy_.complete(exchange);
		}

		Exchange exchange;
		Half halves[2];
		bool is_admitted = false, is_answered = false; // The second: by the proxy itself.
		bool is_upload_unwanted = false;
		bool is_cut = false; // The client gets a reset after the data that the guard has released.
		std::size_t heads_bytes = 0;
		Http2Bridge &bridge;
	};

	[[nodiscard]] Stream *find(Side side, std::int32_t id) const;
	[[nodiscard]] bool send_frames(Side to);
	void on_connection_frame(Side from, const nghttp2_frame &frame);
	void forward_ping(Side from, const nghttp2_ping &ping);
	void lose_server();
	[[nodiscard]] bool has_only_lost_streams() const;
	void widen_window(Side from);
	void fail(inspection::Reason reason, std::string detail);

	void begin_headers(Side from, std::int32_t id);
	void add_field(Side from, Stream &stream, inspection::Header field, bool is_never_indexed);
	void add_data(Side from, std::int32_t id, std::string_view bytes);
	void guard_data(Stream &stream, std::string_view bytes);
	void on_stream_frame(Side from, Stream &stream, const nghttp2_frame &frame);
	void forward_request(Stream &stream);
	void forward_response(Stream &stream);
	[[nodiscard]] ssize_t offer_data(Side to, Stream &stream, std::size_t limit, std::uint32_t &flags);
	void write_data(Side to, Stream &stream, std::size_t count);
	void open_window(Side from, Stream &stream);
	void stop_unwanted_upload(Stream &stream);
	void on_closed(Side side, Stream &stream, std::uint32_t error);
	void refuse(Stream &stream, const Refusal &refusal);
	void cancel(Side side, Stream &stream, std::uint32_t error);
	void discard_data(Side from, Stream &stream);
	[[nodiscard]] std::span<const nghttp2_nv> pairs_of(const Fields &fields, const Half &half);
	[[nodiscard]] static const nghttp2_data_provider *body_provider(bool has_body);

	Transport &transport_;
	RequestPolicy &policy_;
	nghttp2_session *sessions_[2] = {};
	std::size_t all_heads_bytes_ = 0;
	std::unordered_map<std::int32_t, std::shared_ptr<Stream>> streams_[2];
	std::vector<nghttp2_nv> pairs_;
	std::uint32_t stream_limit_ = first_stream_limit_count;
	unsigned recent_reset_count_ = 0;
	Instant resets_forgiven_at_, active_at_;
	std::optional<Instant> head_since_;      // while the client's header block is incomplete
	unsigned forwarded_ping_counts_[2] = {}; // by the Side that awaits the answers
	bool has_spoken_[2] = {};
	bool has_forwarded_goaway_ = false, has_lost_streams_ = false;
	bool has_server_ = true, is_over_ = false;
};

} // namespace neuwerk::proxy
