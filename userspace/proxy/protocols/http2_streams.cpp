// Forwards the heads, data, trailers and resets of one HTTP/2 stream.
#include "proxy/protocols/http2_bridge.h"

#include "base/address.h"

namespace neuwerk::proxy {

namespace {

constexpr unsigned lowest_final_status = 200, highest_status = 999;

std::uint8_t *bytes_of(std::string_view text)
{
	return reinterpret_cast<std::uint8_t *>(const_cast<char *>(text.data())); // nghttp2 copies them.
}

// A secret stays out of the compression table. There, the size of later requests would confirm a guess
// (RFC 7541 §7.1).
void replace_values(std::span<nghttp2_nv> pairs, const Fields &fields, const Admission &admission)
{
	for (std::size_t i = 0; i < pairs.size(); i++)
		if (const std::string *value = admission.replacement_of(fields.all()[i]))
			pairs[i] = {pairs[i].name, bytes_of(*value), pairs[i].namelen, value->size(),
				    NGHTTP2_NV_FLAG_NO_INDEX};
}

} // namespace

std::span<const nghttp2_nv> Http2Bridge::pairs_of(const Fields &fields, const Half &half)
{
	pairs_.clear();
	for (const auto &[name, value] : fields.all())
		pairs_.push_back(
			{bytes_of(name), bytes_of(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE});
	for (const std::size_t place : half.never_indexed)
		if (place < pairs_.size())
			pairs_[place].flags = NGHTTP2_NV_FLAG_NO_INDEX;
	return pairs_;
}

void Http2Bridge::begin_headers(Side from, std::int32_t id)
{
	Stream *stream = find(from, id);
	if (from == client_side)
		head_since_ = active_at_ = transport_.now();
	if (from == client_side && !stream) {
		stream = (streams_[from][id] = std::make_shared<Stream>(*this)).get();
		stream->halves[from].id = id;
	}
	if (stream)
		stream->halves[from].never_indexed.clear();
}

void Http2Bridge::add_field(Side from, Stream &stream, inspection::Header field, bool is_never_indexed)
{
	Half &half = stream.halves[from];
	if (half.is_gone || (from == client_side && stream.is_answered))
		return;
	Head &head = from == client_side ? stream.exchange.request : stream.exchange.response;
	Fields &fields = half.has_head ? half.trailers : head.fields;
	const std::size_t size = field.name.size() + field.value.size() + Fields::overhead_bytes;
	if (fields.size_bytes() + size > head_limit_bytes)
		return refuse(stream, policy_.refuse(from == client_side ? inspection::Reason::bad_request
									 : inspection::Reason::bad_response,
						     "the head is too large",
						     stream.is_admitted ? &stream.exchange : nullptr));
	stream.heads_bytes += size;
	all_heads_bytes_ += size;
	if (all_heads_bytes_ > all_heads_limit_bytes)
		return fail(inspection::Reason::overload,
			    "the heads of the open HTTP/2 streams are too large");
	if (is_never_indexed)
		half.never_indexed.push_back(fields.all().size());
	fields.add(field.name, field.value);
}

void Http2Bridge::add_data(Side from, std::int32_t id, std::string_view bytes)
{
	Stream *stream = find(from, id);
	if (stream && stream->is_admitted && stream->halves[from].has_head && !stream->halves[from].is_gone &&
	    !stream->halves[opposite(from)].is_gone) {
		stream->halves[from].data.append(bytes);
		if (from == server_side && stream->exchange.guard)
			guard_data(*stream, bytes);
		return;
	}
	nghttp2_session_consume_connection(sessions_[from], bytes.size());
	if (stream)
		open_window(from, *stream);
}

void Http2Bridge::guard_data(Stream &stream, std::string_view bytes)
{
	EchoGuard &guard = *stream.exchange.guard;
	guard.add(bytes);
	if (!guard.problem())
		return;
	policy_.refuse(guard.problem()->reason, guard.problem()->detail, &stream.exchange);
	stream.is_cut = true;
	cancel(server_side, stream, NGHTTP2_CANCEL);
	nghttp2_session_resume_data(sessions_[client_side], stream.halves[client_side].id);
}

void Http2Bridge::on_stream_frame(Side from, Stream &stream, const nghttp2_frame &frame)
{
	Half &half = stream.halves[from];
	if (frame.hd.type == NGHTTP2_WINDOW_UPDATE && stream.is_admitted)
		return open_window(opposite(from), stream);
	if (half.is_gone || (frame.hd.type != NGHTTP2_DATA && frame.hd.type != NGHTTP2_HEADERS))
		return;
	half.has_ended = (frame.hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
	const Half &other = stream.halves[opposite(from)];
	if (other.is_gone)
		return;
	if (frame.hd.type == NGHTTP2_HEADERS && !half.has_head)
		return from == client_side ? forward_request(stream) : forward_response(stream);
	if (from == client_side && half.trailers.find("host"))
		return refuse(stream, policy_.refuse(inspection::Reason::bad_request,
						     "the trailers contain host", &stream.exchange));
	if (from == server_side && stream.exchange.guard && frame.hd.type == NGHTTP2_HEADERS)
		stream.exchange.guard->mask(half.trailers);
	nghttp2_session_resume_data(sessions_[opposite(from)], other.id);
}

void Http2Bridge::forward_request(Stream &stream)
{
	auto &[client, server] = stream.halves;
	Exchange &exchange = stream.exchange;
	Head &request = exchange.request;
	client.has_head = true;
	if (!has_server_)
		return cancel(client_side, stream, NGHTTP2_REFUSED_STREAM);
	request.method = request.fields.find(":method").value_or("");
	request.target = request.fields.find(":path").value_or("");
	Result<Resource> resource = resource_of(request);
	if (request.method == "CONNECT" || (resource && !resource->url_scheme.empty()))
		resource = neuwerk::fail(ErrorKind::invalid_argument,
					 "CONNECT and URLs are not accepted in HTTP/2");
	if (!resource)
		return refuse(stream, policy_.refuse(inspection::Reason::bad_request, resource.error().what,
						     nullptr));
	exchange.resource = std::move(*resource);
	const Admission admission = policy_.admit(exchange);
	if (admission.refusal)
		return refuse(stream, *admission.refusal);
	const auto pairs = pairs_of(request.fields, client);
	replace_values(pairs_, request.fields, admission);
	const std::int32_t id =
		nghttp2_submit_request(sessions_[server_side], nullptr, pairs.data(), pairs.size(),
				       body_provider(!client.has_ended), nullptr);
	if (id < 0) {
		cancel(client_side, stream, NGHTTP2_REFUSED_STREAM);
		return lose_server();
	}
	stream.is_admitted = true;
	server.id = id;
	streams_[server_side][id] = streams_[client_side][client.id];
}

void Http2Bridge::forward_response(Stream &stream)
{
	auto &[client, server] = stream.halves;
	Exchange &exchange = stream.exchange;
	Head &response = exchange.response;
	const std::string_view status = response.fields.find(":status").value_or("");
	response.status = static_cast<unsigned>(parse_number(status, highest_status).value_or(0));
	if (exchange.guard)
		exchange.guard->mask(response);
	if (response.status < lowest_final_status) {
		// The rules have not seen the fields of an interim response. :status is the first.
		const auto pairs = pairs_of(response.fields, server);
		nghttp2_submit_headers(sessions_[client_side], NGHTTP2_FLAG_NONE, client.id, nullptr,
				       pairs.data(), exchange.needs_response ? 1 : pairs.size(), nullptr);
		return response.fields.clear();
	}
	exchange.has_response = true;
	if (const auto refusal = policy_.check_response(exchange))
		return refuse(stream, *refusal);
	server.has_head = true;
	exchange.outcome.status = response.status;
	const auto pairs = pairs_of(response.fields, server);
	nghttp2_submit_response(sessions_[client_side], client.id, pairs.data(), pairs.size(),
				body_provider(!server.has_ended));
}

ssize_t Http2Bridge::offer_data(Side to, Stream &stream, std::size_t limit, std::uint32_t &flags)
{
	const Half &source = stream.halves[opposite(to)];
	const EchoGuard *guard =
		to == client_side && !source.has_ended ? stream.exchange.guard.get() : nullptr;
	const std::size_t withheld = guard ? std::min(guard->withheld_bytes(), source.data.size()) : 0;
	const std::size_t count = std::min(limit, source.data.size() - withheld);
	if (to == client_side && stream.is_cut && count == 0)
		return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
	const bool is_last = source.has_ended && count == source.data.size();
	if (stream.halves[to].is_gone || (count == 0 && !is_last))
		return NGHTTP2_ERR_DEFERRED;
	flags |= NGHTTP2_DATA_FLAG_NO_COPY;
	if (is_last)
		flags |= NGHTTP2_DATA_FLAG_EOF;
	if (is_last && !source.trailers.all().empty()) {
		flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
		const auto pairs = pairs_of(source.trailers, source);
		nghttp2_submit_trailer(sessions_[to], stream.halves[to].id, pairs.data(), pairs.size());
	}
	return static_cast<ssize_t>(count);
}

void Http2Bridge::write_data(Side to, Stream &stream, std::size_t count)
{
	const Side from = opposite(to);
	Half &source = stream.halves[from];
	transport_.output(to).write(source.data.view().substr(0, count));
	if (from == client_side && stream.exchange.on_request_body)
		stream.exchange.on_request_body(source.data.view().substr(0, count));
	source.data.consume(count);
	source.has_drained = true;
	if (stream.is_answered)
		return;
	stream.exchange.outcome.bytes_from[from] += count;
	nghttp2_session_consume_connection(sessions_[from], count);
	open_window(from, stream);
}

// Lets the sender send what the reader accepts, and one stream window more. A long path then carries as much
// as it does without the proxy, and a reader that pauses leaves only that one window here.
void Http2Bridge::open_window(Side from, Stream &stream)
{
	const Half &source = stream.halves[from], &target = stream.halves[opposite(from)];
	if (source.has_ended || source.is_gone)
		return;
	const std::int32_t window = nghttp2_session_get_stream_local_window_size(sessions_[from], source.id);
	if (window < 0) // The request has not been sent yet.
		return;
	// nghttp2 counts the initial window only once the sender has acknowledged it.
	const std::int32_t unacknowledged =
		stream_window_bytes - static_cast<std::int32_t>(nghttp2_session_get_local_settings(
					      sessions_[from], NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE));
	nghttp2_session *sender = sessions_[from], *reader = sessions_[opposite(from)];
	const std::int32_t accepted =
		std::clamp(std::min(nghttp2_session_get_stream_remote_window_size(reader, target.id),
				    nghttp2_session_get_remote_window_size(reader)),
			   0, reader_window_limit_bytes);
	const std::int32_t lacking = accepted + stream_window_bytes -
				     static_cast<std::int32_t>(source.data.size()) - window - unacknowledged;
	if (lacking < stream_window_bytes / 2)
		return;
	nghttp2_submit_window_update(sender, NGHTTP2_FLAG_NONE, source.id, lacking);
	if (accepted > connection_window_bytes / 2 &&
	    nghttp2_session_get_effective_local_window_size(sender) < wide_connection_window_bytes)
		nghttp2_session_set_local_window_size(sender, NGHTTP2_FLAG_NONE, 0,
						      wide_connection_window_bytes);
}

// A server may stop an upload after its complete response (RFC 9113 §8.1). curl 7.88 hides a response that
// the reset follows at once, so the upload is discarded until the second sweep.
void Http2Bridge::stop_unwanted_upload(Stream &stream)
{
	const auto &[client, server] = stream.halves;
	if (server.is_gone && server.is_forwarded && !client.has_ended && !stream.is_answered &&
	    std::exchange(stream.is_upload_unwanted, true))
		cancel(client_side, stream, NGHTTP2_NO_ERROR);
}

void Http2Bridge::on_closed(Side side, Stream &stream, std::uint32_t error)
{
	auto &[client, server] = stream.halves;
	if (std::exchange(stream.halves[side].is_gone, true))
		return;
	discard_data(opposite(side), stream);
	if (side == server_side) {
		if (!server.has_ended)
			cancel(client_side, stream,
			       error == NGHTTP2_NO_ERROR ? std::uint32_t{NGHTTP2_INTERNAL_ERROR} : error);
	} else if (server.id != 0 && !server.is_gone && !(client.has_ended && server.is_forwarded)) {
		cancel(server_side, stream,
		       error == NGHTTP2_NO_ERROR ? std::uint32_t{NGHTTP2_CANCEL} : error);
		if (++recent_reset_count_ > reset_burst_count)
			fail(inspection::Reason::overload, "the client resets too many HTTP/2 streams");
	}
}

// A 421 is always sent, because it tells a client that reuses a connection for another host to open a new
// one.
void Http2Bridge::refuse(Stream &stream, const Refusal &refusal)
{
	auto &[client, server] = stream.halves;
	stream.is_admitted = false;
	cancel(server_side, stream, NGHTTP2_CANCEL);
	const bool answers =
		policy_.answers_refusals() || refusal.reason == inspection::Reason::host_mismatch;
	if (!answers || server.has_head || client.is_gone)
		return cancel(client_side, stream, NGHTTP2_CANCEL);
	stream.exchange.outcome.status = refusal.status();
	const std::string body = refusal.body();
	Fields fields;
	fields.add(":status", std::to_string(refusal.status()));
	fields.add("content-type", "text/plain; charset=utf-8");
	fields.add("cache-control", "no-store");
	fields.add("content-length", std::to_string(body.size()));
	const bool has_body = stream.exchange.request.method != "HEAD";
	server.never_indexed.clear();
	server.data.append(has_body ? body : "");
	server.has_head = server.has_ended = stream.is_answered = true;
	const auto pairs = pairs_of(fields, server);
	nghttp2_submit_response(sessions_[client_side], client.id, pairs.data(), pairs.size(),
				body_provider(has_body));
}

void Http2Bridge::cancel(Side side, Stream &stream, std::uint32_t error)
{
	Half &half = stream.halves[side];
	discard_data(opposite(side), stream);
	if (!std::exchange(half.is_gone, true) && half.id != 0)
		nghttp2_submit_rst_stream(sessions_[side], NGHTTP2_FLAG_NONE, half.id, error);
}

void Http2Bridge::discard_data(Side from, Stream &stream)
{
	Half &half = stream.halves[from];
	const std::size_t count = std::exchange(half.data, {}).size();
	if (count == 0 || stream.is_answered)
		return;
	nghttp2_session_consume_connection(sessions_[from], count);
	open_window(from, stream);
}

} // namespace neuwerk::proxy
