// Forwards an API request to another member over the cluster listener (mTLS).
//
//   forward()                                make_forwarding_service()
//   head, all body chunks but the last ─────►
//                                      ◄───── taken: a thread reads them
//   the last chunk (no body: the head) ─────► the handler runs
//                                      ◄───── ForwardedReply, or its stream
//
// The handler runs once all bytes that the head announced have arrived. The end of the stream never triggers
// it, because gRPC reports a finished caller, a lost connection and a cancelled call alike. The caller
// therefore knows the outcome of a lost call:
//
//   before `taken` has arrived                not executed: any request may be retried
//   after `taken`, before the last chunk      the same
//   from the first byte of the last chunk on  unknown, even if the send failed: retry only an idempotent
//                                             request (a read, or one with an Idempotency-Key)
//
// The handshake and `authorise` verify the peer's certificate. Only voters may forward requests.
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

inline constexpr std::size_t forwarding_chunk_bytes = std::size_t{256} << 10;
inline constexpr std::size_t forwarding_head_bytes = forwarding_chunk_bytes;   // everything but the body
inline constexpr std::size_t forwarding_request_bytes = std::size_t{40} << 20; // head and body
inline constexpr std::size_t forwarding_reply_bytes = std::size_t{256} << 20;  // without a stream: a sysdump
inline constexpr std::size_t forwarding_stream_bytes = std::size_t{1} << 20;   // read-ahead of a stream
// The limit of concurrent calls per service; further calls get RESOURCE_EXHAUSTED. Each call holds a thread,
// and a stream does so until it ends.
inline constexpr std::size_t forwarding_call_count = 256;
inline constexpr std::size_t forwarding_memory_bytes = std::size_t{512} << 20; // requests of all calls
inline constexpr std::chrono::milliseconds forwarding_connect_timeout{3000};
inline constexpr std::chrono::milliseconds forwarding_timeout{30'000}; // until the head of the reply
// The timeout between two chunks after the head. An idle stream sends an empty chunk every forwarding_pulse.
inline constexpr std::chrono::milliseconds forwarding_silence_timeout{15'000};
inline constexpr std::chrono::milliseconds forwarding_pulse{5000};
// The timeout for writing one chunk. It expires if the forwarding node is gone or its client is slow.
inline constexpr std::chrono::milliseconds forwarding_write_timeout{60'000};

// Tests shorten them.
struct ForwardingTimes {
	std::chrono::milliseconds connect = forwarding_connect_timeout;
	std::chrono::milliseconds head = forwarding_timeout;
	std::chrono::milliseconds silence = forwarding_silence_timeout;
	std::chrono::milliseconds pulse = forwarding_pulse;
	std::chrono::milliseconds write = forwarding_write_timeout;
};

using ForwardedHeaders = std::vector<std::pair<std::string, std::string>>;

struct ForwardedRequest {
	std::string method, path, query;
	ForwardedHeaders headers;
	std::string body;
	std::string peer;      // address of the client; where none is named, the service puts "node <from>"
	bool is_local = false; // the forwarding node asserts that the client used its Unix socket
	std::string from;      // id of the forwarding node; the service sets it from the certificate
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
// Register the service with the cluster listener's server before that starts. It must outlive the server.
// `authorise` gets the PEM of the verified peer certificate (empty: none) and returns the node id. The
// handler gets only complete requests. A reply's stream is released soon after the forwarding node releases
// it, stops responding or disconnects.
[[nodiscard]] std::shared_ptr<grpc::Service>
make_forwarding_service(ForwardingHandler handler,
			std::function<Result<std::string>(const std::string &certificate_pem)> authorise,
			ForwardingTimes times = {});

// Blocks until the reply's head has arrived and, without a stream, its whole body. A dedicated thread reads a
// stream at most forwarding_stream_bytes ahead, until its last owner releases it. Fails with unavailable and
// the peer's error, or with invalid_argument if the request is too large. Fails with conflict if the request
// was not executed and may be retried on a new connection. A reply timeout returns status 504, and the
// outcome is unknown.
[[nodiscard]] Result<ForwardedReply> forward(const std::shared_ptr<grpc::ChannelInterface> &peer,
					     const ForwardedRequest &request, ForwardingTimes times = {});

} // namespace neuwerk::cluster
