// Converts requests and replies to and from protobuf messages.
#include "cluster/raft/forwarding/messages.h"

#include "base/text.h"

namespace neuwerk::cluster {

namespace {

template <typename Head>
void add_headers(Head &head, const ForwardedHeaders &headers)
{
	for (const auto &[name, value] : headers) {
		auto *header = head.add_headers();
		header->set_name(name);
		header->set_value(value);
	}
}

template <typename Head>
ForwardedHeaders headers_of(const Head &head)
{
	ForwardedHeaders headers;
	for (const auto &header : head.headers())
		headers.emplace_back(header.name(), header.value());
	return headers;
}

} // namespace

v1::HopRequestHead head_of(const ForwardedRequest &request)
{
	v1::HopRequestHead head;
	head.set_method(request.method);
	head.set_path(request.path);
	head.set_query(request.query);
	head.set_peer(request.peer);
	head.set_is_local(request.is_local);
	head.set_body_bytes(request.body.size());
	add_headers(head, request.headers);
	return head;
}

ForwardedRequest request_of(const v1::HopRequestHead &head)
{
	return {.method = head.method(),
		.path = head.path(),
		.query = head.query(),
		.headers = headers_of(head),
		.body = {},
		.peer = head.peer(),
		.is_local = head.is_local(),
		.from = {}};
}

v1::HopReplyHead head_of(const ForwardedReply &reply)
{
	v1::HopReplyHead head;
	head.set_status(static_cast<std::uint32_t>(reply.status));
	head.set_content_type(reply.content_type);
	head.set_is_stream(reply.stream != nullptr);
	head.set_body_bytes(reply.stream ? 0 : reply.body.size());
	add_headers(head, reply.headers);
	return head;
}

ForwardedReply reply_of(const v1::HopReplyHead &head)
{
	return {.status = static_cast<int>(head.status()),
		.content_type = head.content_type(),
		.headers = headers_of(head),
		.body = {},
		.stream = nullptr};
}

Result<> append_chunk(std::string &body, std::string_view piece, std::size_t announced)
{
	if (piece.size() > forwarding_chunk_bytes)
		return fail(ErrorKind::invalid_argument,
			    text("forwarding: a piece of ", piece.size(), " bytes; ", forwarding_chunk_bytes,
				 " is the limit"));
	if (piece.size() > announced - body.size())
		return fail(ErrorKind::invalid_argument, text("forwarding: the body is larger than the ",
							      announced, " bytes that its head announced"));
	body += piece;
	return {};
}

} // namespace neuwerk::cluster
