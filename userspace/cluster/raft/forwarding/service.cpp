// Implements the server side of forwarding. Handlers block, so each call has a thread of gRPC's synchronous
// server.
#include "cluster/raft/forwarding/to_leader.h"

#include "base/text.h"
#include "cluster/raft/forwarding/messages.h"
#include "cluster/raft/forwarding/watchdog.h"
#include "cluster/pki/grpc_answers.h"

#include "neuwerk/v1/hop.grpc.pb.h"

#include <grpcpp/grpcpp.h>

#include <algorithm>
#include <condition_variable>
#include <mutex>

namespace neuwerk::cluster {

namespace {

// How often an idle stream checks whether its caller is gone.
constexpr std::chrono::milliseconds look_period{100};

using ChunkStream = grpc::ServerReaderWriter<v1::HopReplyPiece, v1::HopRequestPiece>;

// Limits the number and the memory of all concurrent calls.
class CallBudget {
public:
	class Place {
	public:
		explicit Place(CallBudget &budget) : budget_(budget) {}
		~Place()
		{
			const std::scoped_lock lock(budget_.mutex_);
			budget_.calls_--;
			budget_.bytes_ -= bytes_;
		}
		Place(const Place &) = delete;
		Place &operator=(const Place &) = delete;

		[[nodiscard]] bool grow(std::size_t bytes)
		{
			const std::scoped_lock lock(budget_.mutex_);
			if (bytes > forwarding_memory_bytes - budget_.bytes_)
				return false;
			budget_.bytes_ += bytes;
			bytes_ += bytes;
			return true;
		}

	private:
		CallBudget &budget_;
		std::size_t bytes_ = 0;
	};

	[[nodiscard]] std::unique_ptr<Place> enter() // null: full
	{
		const std::scoped_lock lock(mutex_);
		if (calls_ == forwarding_call_count)
			return nullptr;
		calls_++;
		return std::make_unique<Place>(*this);
	}

private:
	std::mutex mutex_;
	std::size_t calls_ = 0, bytes_ = 0;
};

// Signals that a stream has data. Safe from every thread, also after the call has ended.
class ReadySignal {
public:
	void ring()
	{
		const std::scoped_lock lock(mutex_);
		is_rung_ = true;
		rung_.notify_all();
	}
	void wait(std::chrono::milliseconds at_most)
	{
		std::unique_lock lock(mutex_);
		rung_.wait_for(lock, at_most, [this] { return is_rung_; });
		is_rung_ = false;
	}

private:
	std::mutex mutex_;
	std::condition_variable rung_;
	bool is_rung_ = false;
};

grpc::Status gone()
{
	return {grpc::StatusCode::CANCELLED, "forwarding: the passing node is gone"};
}

class ForwardingService final : public v1::Hop::Service {
public:
	ForwardingService(ForwardingHandler handler,
			  std::function<Result<std::string>(const std::string &)> authorise,
			  ForwardingTimes times, std::function<void()> learn_leader)
	    : handler_(std::move(handler)), authorise_(std::move(authorise)), times_(times),
	      learn_leader_(std::move(learn_leader))
	{
	}

	grpc::Status Pass(grpc::ServerContext *context, ChunkStream *pieces) override
	{
		auto from = authorise_(peer_certificate_of(*context));
		if (!from)
			return status_of(from.error());
		const auto place = budget_.enter();
		if (!place)
			return {grpc::StatusCode::RESOURCE_EXHAUSTED,
				text("forwarding: ", forwarding_call_count,
				     " requests are passed on to this node already")};
		const auto taken_at = std::chrono::steady_clock::now();
		context->AddInitialMetadata(std::string(forwarding_taken_mark), "");
		pieces->SendInitialMetadata(); // the caller waits for it before it sends the last chunk
		auto request = receive(*context, *pieces, *place);
		if (!request)
			return status_of(request.error());
		// For example while this node was paused; the client has its error.
		if (context->IsCancelled())
			return gone();
		request->from = std::move(*from);
		if (request->peer.empty()) // neuwerkctl on that node; the audit log needs a source
			request->peer = text("node ", request->from);
		if (learn_leader_ && is_for_leader(*request) &&
		    std::chrono::steady_clock::now() - taken_at > forwarding_fresh_limit)
			learn_leader_();
		return send(*context, *pieces, handler_(*request));
	}

private:
	Result<ForwardedRequest> receive(grpc::ServerContext &context, ChunkStream &pieces,
					 CallBudget::Place &place);
	grpc::Status send(grpc::ServerContext &context, ChunkStream &pieces, const ForwardedReply &reply);
	grpc::Status send_stream(grpc::ServerContext &context, ChunkStream &pieces, ForwardedStream &stream);
	bool write(grpc::ServerContext &context, ChunkStream &pieces, const v1::HopReplyPiece &piece)
	{
		const ForwardingWatchdog::Watch watch(watchdog_, times_.write, [&] { context.TryCancel(); });
		return pieces.Write(piece);
	}
	bool write_all(grpc::ServerContext &context, ChunkStream &pieces, std::string_view bytes)
	{
		return for_each_chunk(bytes, [&](std::string_view part) {
			v1::HopReplyPiece piece;
			piece.set_data(part.data(), part.size());
			return write(context, pieces, piece);
		});
	}

	const ForwardingHandler handler_;
	const std::function<Result<std::string>(const std::string &)> authorise_;
	const ForwardingTimes times_;
	const std::function<void()> learn_leader_;
	CallBudget budget_;
	ForwardingWatchdog watchdog_;
};

// A request is complete when it has the announced size. The end of the stream proves nothing, because a lost
// connection and the watchdog also end reads.
Result<ForwardedRequest> ForwardingService::receive(grpc::ServerContext &context, ChunkStream &pieces,
						    CallBudget::Place &place)
{
	const ForwardingWatchdog::Watch watch(watchdog_, times_.head, [&] { context.TryCancel(); });
	v1::HopRequestPiece piece;
	if (!pieces.Read(&piece) || !piece.has_head())
		return fail(ErrorKind::invalid_argument, "forwarding: the request has no head");
	const std::size_t head_bytes = piece.head().ByteSizeLong();
	const std::size_t body_bytes = piece.head().body_bytes();
	if (head_bytes > forwarding_head_bytes)
		return fail(ErrorKind::invalid_argument,
			    text("forwarding: the head of the request has ", head_bytes, " bytes; ",
				 forwarding_head_bytes, " is the limit"));
	if (body_bytes > forwarding_request_bytes - head_bytes)
		return fail(ErrorKind::invalid_argument,
			    text("forwarding: the request has ", body_bytes, " bytes and a head; ",
				 forwarding_request_bytes, " is the limit"));
	if (!place.grow(head_bytes + body_bytes))
		return fail(ErrorKind::resource_exhausted,
			    text("forwarding: requests that are passed on to this node hold ",
				 forwarding_memory_bytes, " bytes already"));
	ForwardedRequest request = request_of(piece.head());
	for (;;) {
		NW_TRY(append_chunk(request.body, piece.data(), body_bytes));
		if (request.body.size() == body_bytes)
			return request;
		if (!pieces.Read(&piece))
			return fail(ErrorKind::invalid_argument,
				    text("forwarding: the body ended after ", request.body.size(), " of ",
					 body_bytes, " bytes"));
	}
}

grpc::Status ForwardingService::send(grpc::ServerContext &context, ChunkStream &pieces,
				     const ForwardedReply &reply)
{
	v1::HopReplyPiece piece;
	*piece.mutable_head() = head_of(reply);
	if (piece.head().ByteSizeLong() > forwarding_head_bytes)
		return {grpc::StatusCode::RESOURCE_EXHAUSTED,
			text("forwarding: the head of the reply is larger than ", forwarding_head_bytes,
			     " bytes")};
	if (reply.body.size() > forwarding_reply_bytes)
		return {grpc::StatusCode::RESOURCE_EXHAUSTED,
			text("forwarding: the reply has ", reply.body.size(), " bytes; ",
			     forwarding_reply_bytes, " is the limit")};
	if (!write(context, pieces, piece))
		return gone();
	if (reply.stream)
		return send_stream(context, pieces, *reply.stream);
	return write_all(context, pieces, reply.body) ? grpc::Status::OK : gone();
}

grpc::Status ForwardingService::send_stream(grpc::ServerContext &context, ChunkStream &pieces,
					    ForwardedStream &stream)
{
	const auto ready_signal = std::make_shared<ReadySignal>();
	stream.on_ready([ready_signal] { ready_signal->ring(); });
	auto spoke = std::chrono::steady_clock::now();
	while (!context.IsCancelled()) {
		const bool is_last = stream.ended();
		const std::string ready = stream.take();
		const auto now = std::chrono::steady_clock::now();
		const bool is_due = ready.empty() && now - spoke >= times_.pulse;
		if (!write_all(context, pieces, ready) || (is_due && !write(context, pieces, {})))
			return gone();
		if (is_last)
			return grpc::Status::OK;
		if (is_due || !ready.empty())
			spoke = now;
		if (ready.empty())
			ready_signal->wait(std::min(look_period, times_.pulse));
	}
	return gone();
}

} // namespace

bool is_for_leader(const ForwardedRequest &request)
{
	return std::ranges::any_of(request.headers,
				   [](const auto &header) { return header.first == forwarding_leader_mark; });
}

std::shared_ptr<grpc::Service>
make_forwarding_service(ForwardingHandler handler,
			std::function<Result<std::string>(const std::string &)> authorise,
			ForwardingTimes times, std::function<void()> learn_leader)
{
	return std::make_shared<ForwardingService>(std::move(handler), std::move(authorise), times,
						   std::move(learn_leader));
}

std::shared_ptr<grpc::Service>
make_forwarding_service(ForwardingHandler handler,
			std::function<Result<std::string>(const std::string &)> authorise,
			ForwardingTimes times)
{
	return make_forwarding_service(std::move(handler), std::move(authorise), times, {});
}

} // namespace neuwerk::cluster
