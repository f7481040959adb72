// Defines the interface between a bidirectional stream and its user. Only grpc_streams.cpp creates streams.
#pragma once

#include "base/result.h"

#include <string>

namespace neuwerk::cluster {

// The values of google.rpc.Code that the transport sends or distinguishes.
enum StreamCode : int {
	stream_ok = 0,
	stream_cancelled = 1,
	stream_invalid_argument = 3,
	stream_deadline_exceeded = 4,
	stream_permission_denied = 7,
	stream_resource_exhausted = 8,
	stream_failed_precondition = 9,
	stream_aborted = 10,
	stream_unavailable = 14,
	stream_data_loss = 15,
	stream_unauthenticated = 16,
};

struct StreamEnd {
	int code = stream_ok;
	std::string what; // for people
};

// Valid until ended() of its user returns; calls come from any thread before that.
template <typename Out>
class Stream {
public:
	virtual ~Stream() = default;
	// One at a time: written() follows, or the stream ends.
	virtual void write(const Out &frame) = 0;
	// One at a time: arrived() follows, or drained().
	virtual void read() = 0;
	// On the dialling side this ends the writes, and `end` is not sent. On the other side it ends the
	// stream.
	virtual void close(const StreamEnd &end) = 0;
	// Ends the stream at once, without regard to what is under way.
	virtual void abort() = 0;
	// PEM; empty before the first frame arrived at the dialling side.
	[[nodiscard]] virtual std::string peer_certificate() const = 0;
};

// Kept alive by its stream. arrived(), drained() and ended() never run at once; written() may at any time.
template <typename Out, typename In>
class StreamUser {
public:
	virtual ~StreamUser() = default;
	virtual void opened(Stream<Out> &stream) = 0; // the first call; has to ask for the first read
	virtual void arrived(In &frame) = 0;
	virtual void written() = 0;
	// No frame follows. The answering side must close() the stream soon. The dialling side gets ended()
	// automatically.
	virtual void drained() = 0;
	virtual void ended(const StreamEnd &end) = 0; // the last call
};

} // namespace neuwerk::cluster
