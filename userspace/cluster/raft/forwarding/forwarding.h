// A request to the API that another member answers, carried over the cluster listener (mTLS).
//
//   forward()                                make_forwarding_service()
//   head, body in pieces, but the last ─────►
//                                      ◄───── taken: a thread reads them
//   the last piece (no body: the head) ─────► the handler runs
//                                      ◄───── ForwardedReply, or its stream
//
// The handler runs because everything that the head announced is here, never because a read ended: gRPC ends
// reads alike for a caller that has finished, a lost connection and a cancelled call. So the caller knows
// what a call that is lost has done:
//
//   before `taken` arrived, sent or not       nothing: it may be given again, whatever it asks for
//   `taken` is here, the last piece unsent    nothing: the same
//   from the first byte of the last piece on  unknown, also where sending it failed: given again only if a
//                                             repetition does nothing (a read, or an Idempotency-Key)
//
// The peer's certificate was judged by the handshake and by `authorise`: only voters pass requests on.
#pragma once

#include "base/result.h"

#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace grpc {
class ChannelInterface;
class Service;
} // namespace grpc

namespace neuwerk::cluster {

inline constexpr std::size_t forwarding_piece_bytes = std::size_t{256} << 10;
inline constexpr std::size_t forwarding_head_bytes = forwarding_piece_bytes;   // everything but the body
inline constexpr std::size_t forwarding_request_bytes = std::size_t{40} << 20; // head and body
inline constexpr std::size_t forwarding_reply_bytes = std::size_t{256} << 20;  // without a stream: a sysdump
inline constexpr std::size_t forwarding_stream_bytes = std::size_t{1} << 20; // of a stream that nobody takes
// At once on one service; beyond them RESOURCE_EXHAUSTED. A call holds a thread, a stream as long as it
// lasts.
inline constexpr std::size_t forwarding_call_count = 256;
inline constexpr std::size_t forwarding_memory_bytes = std::size_t{512} << 20; // requests of all calls
inline constexpr std::chrono::milliseconds forwarding_connect_patience{3000};
inline constexpr std::chrono::milliseconds forwarding_patience{30'000}; // until the head of the reply
// Between two pieces after the head; a stream without events sends an empty piece every forwarding_pulse.
inline constexpr std::chrono::milliseconds forwarding_silence_patience{15'000};
inline constexpr std::chrono::milliseconds forwarding_pulse{5000};
// For one piece that the passing node does not take: its client is slow, or it is gone.
inline constexpr std::chrono::milliseconds forwarding_write_patience{60'000};

// Tests shorten them.
struct ForwardingTimes {
	std::chrono::milliseconds connect = forwarding_connect_patience;
	std::chrono::milliseconds head = forwarding_patience;
	std::chrono::milliseconds silence = forwarding_silence_patience;
	std::chrono::milliseconds pulse = forwarding_pulse;
	std::chrono::milliseconds write = forwarding_write_patience;
};

using ForwardedHeaders = std::vector<std::pair<std::string, std::string>>;

struct ForwardedRequest {
	std::string method, path, query;
	ForwardedHeaders headers;
	std::string body;
	std::string peer;      // address of the client; where none is named, the service puts "node <from>"
	bool is_local = false; // the client came by the Unix socket: the passing node vouches for it
	std::string from;      // node id that passes it on; set by the service from the certificate
	bool is_retryable = false; // the sender may repeat it at the next leader; not transmitted
};

// A reply that does not end: server-sent events. As api::StreamSource.
class ForwardedStream {
public:
	virtual ~ForwardedStream() = default;
	[[nodiscard]] virtual std::string take() = 0;          // whatever is ready; empty: nothing now
	[[nodiscard]] virtual bool ended() const = 0;          // take() once more, then it is over
	virtual void on_ready(std::function<void()> wake) = 0; // from any thread, cheaply
};

struct ForwardedReply {
	int status = 0;
	std::string content_type;
	ForwardedHeaders headers;
	std::string body;
	std::shared_ptr<ForwardedStream> stream; // instead of a body
};

// Called on the server's threads, several at once; may block.
using ForwardingHandler = std::function<ForwardedReply(const ForwardedRequest &)>;
// To be registered with the server of the cluster listener before that starts, and to outlive it.
// `authorise` gets the PEM of the certificate that the handshake verified (empty: none) and answers the node
// id. The handler is called with whole requests only. A reply's stream is let go of within a moment when the
// passing node does so, falls silent or is gone.
[[nodiscard]] std::shared_ptr<grpc::Service>
make_forwarding_service(ForwardingHandler handler,
			std::function<Result<std::string>(const std::string &certificate_pem)> authorise,
			ForwardingTimes times = {});

// Blocks until the head and, without a stream, the whole body is here. A reply's stream ends when its last
// owner lets go; a thread of its own reads it until then, at most forwarding_stream_bytes ahead. Fails with
// unavailable, naming the peer's fault, with invalid_argument for a request that is too large, with conflict
// where the peer did nothing with it: it may be given again, over a new connection. A peer that does not
// answer in time is a reply of status 504, whatever it did.
[[nodiscard]] Result<ForwardedReply> forward(const std::shared_ptr<grpc::ChannelInterface> &peer,
					     const ForwardedRequest &request, ForwardingTimes times = {});

} // namespace neuwerk::cluster
