// Implements the client side of forwarding: sends the request and interprets the reply.
#include "cluster/raft/forwarding/to_leader.h"

#include "base/text.h"
#include "cluster/raft/forwarding/exchange.h"
#include "cluster/raft/forwarding/messages.h"
#include "cluster/raft/forwarding/forwarded_stream.h"

namespace neuwerk::cluster {

namespace {

using std::chrono::milliseconds;

constexpr int http_status_min = 100, http_status_max = 599; // RFC 9110 §15

std::unexpected<Error> unavailable(std::string_view why)
{
	return fail(ErrorKind::unavailable, text("forwarding: ", why));
}

ForwardedReply late(milliseconds timeout)
{
	return {.status = 504,
		.content_type = "application/json",
		.headers = {},
		.body = text(
			R"({"error":"the node that this request was passed on to did not answer within )",
			timeout.count(), R"( ms"})"),
		.stream = nullptr};
}

bool send(ForwardingExchange &call, v1::HopRequestHead head, std::string_view body,
	  ForwardingDeadline deadline)
{
	v1::HopRequestPiece next; // sent when another chunk follows, or as the last one
	*next.mutable_head() = std::move(head);
	return for_each_chunk(body,
			      [&](std::string_view part) {
				      const bool is_sent = call.write(next, deadline);
				      next.clear_head();
				      next.set_data(part.data(), part.size());
				      return is_sent;
			      }) &&
	       call.write_last(next, deadline);
}

Result<ForwardedReply> failure(ForwardingExchange &call, milliseconds silence, std::string_view otherwise)
{
	const grpc::Status status = call.finish(within(silence));
	if (status.error_code() == grpc::StatusCode::UNIMPLEMENTED)
		return unavailable("the peer answers no requests of other nodes");
	if (call.was_left_alone(status.error_code()))
		return fail(ErrorKind::conflict, text("forwarding: ", status.error_message()));
	return unavailable(status.ok() ? otherwise : status.error_message());
}

Result<ForwardedReply> receive_body(ForwardingExchange &call, ForwardedReply reply, std::size_t body_bytes,
				    milliseconds silence)
{
	if (body_bytes > forwarding_reply_bytes)
		return unavailable(text("the peer's reply has ", body_bytes, " bytes; ",
					forwarding_reply_bytes, " is the limit"));
	v1::HopReplyPiece piece;
	while (call.read(piece, within(silence)))
		if (auto appended = append_chunk(reply.body, piece.data(), body_bytes); !appended)
			return unavailable(text("the peer's reply: ", appended.error().what));
	if (call.is_late())
		return unavailable(text("the peer fell silent in its reply for ", silence.count(), " ms"));
	const std::string cut =
		text("the peer's reply ended after ", reply.body.size(), " of ", body_bytes, " bytes");
	const grpc::Status status = call.finish(within(silence));
	if (!status.ok())
		return unavailable(text(cut, ": ", status.error_message()));
	if (reply.body.size() != body_bytes)
		return unavailable(cut);
	return reply;
}

} // namespace

Result<ForwardedReply> forward_watched(const std::shared_ptr<grpc::ChannelInterface> &peer,
				       const ForwardedRequest &request, ForwardingTimes times,
				       const ForwardingWatch &watch)
{
	v1::HopRequestHead head = head_of(request);
	const std::size_t head_bytes = head.ByteSizeLong();
	if (head_bytes > forwarding_head_bytes || request.body.size() > forwarding_request_bytes - head_bytes)
		return fail(ErrorKind::invalid_argument,
			    text("forwarding: ", request.method, ' ', request.path.substr(0, 200),
				 " is too large to be passed on: ", request.body.size(),
				 " bytes with a head of ", head_bytes, "; ", forwarding_request_bytes,
				 " and ", forwarding_head_bytes, " are the limits"));
	auto call = std::make_unique<ForwardingExchange>(peer);
	// Must be destroyed before the call.
	const auto watching = watch ? watch([raw = call.get()] { raw->let_go(); }) : nullptr;
	const bool is_open = call->open(within(times.connect));
	if (call->is_late())
		return unavailable(text("no connection to the peer within ", times.connect.count(), " ms"));
	const ForwardingDeadline deadline = within(times.head);
	v1::HopReplyPiece piece;
	// A peer may refuse during the send. Its status then matters more than the write error.
	(void)(is_open && send(*call, std::move(head), request.body, deadline));
	const bool is_answered = !call->is_late() && call->read(piece, deadline);
	if (call->is_late())
		return late(times.head);
	if (!is_answered)
		return failure(*call, times.silence, "the peer ended without a reply");
	if (!piece.has_head() || !piece.data().empty())
		return unavailable("the peer's reply does not begin with its head");
	ForwardedReply reply = reply_of(piece.head());
	if (reply.status < http_status_min || reply.status > http_status_max)
		return unavailable(text("the peer's reply has the status ", reply.status));
	if (!piece.head().is_stream())
		return receive_body(*call, std::move(reply), piece.head().body_bytes(), times.silence);
	reply.stream = pass_stream_on(std::move(call), times.silence);
	return reply;
}

Result<ForwardedReply> forward(const std::shared_ptr<grpc::ChannelInterface> &peer,
			       const ForwardedRequest &request, ForwardingTimes times)
{
	return forward_watched(peer, request, times, {});
}

} // namespace neuwerk::cluster
