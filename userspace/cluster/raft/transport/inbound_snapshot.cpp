// Receives Raft snapshots.
#include "cluster/raft/transport/inbound_snapshot.h"

#include "base/log.h"
#include "base/text.h"
#include "cluster/raft/transport/codec.h"

namespace neuwerk::cluster {

InboundSnapshot::InboundSnapshot(Hub &hub, InboundSnapshots &streams)
    : hub_(hub), streams_(streams), heard_(hub.now())
{
}

void InboundSnapshot::opened(Stream<v1::ImageProgress> &stream)
{
	const std::scoped_lock lock(mutex_);
	stream_ = &stream;
	stream.read();
}

void InboundSnapshot::arrived(v1::ImageChunk &chunk)
{
	{
		const std::scoped_lock lock(mutex_);
		heard_ = hub_.now();
	}
	Result<> taken = fail(ErrorKind::invalid_argument, "image: neither a head nor a part in its place");
	if (!inbound_peer_ && chunk.has_head())
		taken = take_head(chunk.head());
	else if (inbound_peer_ && chunk.has_part())
		taken = take_part(*chunk.mutable_part());
	if (!taken) // otherwise the worker asks for the next one
		end(end_of(taken.error()));
}

Result<> InboundSnapshot::take_head(const v1::ImageHead &head)
{
	const auto greeted = NW_TRY(hub_.greet(stream_->peer_certificate(), head.hello(), 0));
	auto message = NW_TRY(decode_message(head.message()));
	if (message.kind != consensus::MessageKind::snapshot)
		return fail(ErrorKind::invalid_argument, "image: its message is no snapshot");
	NW_TRY(consensus::validate(message, greeted, hub_.options.self));
	message_ = std::move(message);
	inbound_peer_ = &hub_.inbound_peer(greeted);
	{
		const std::scoped_lock lock(mutex_);
		node_ = greeted;
	}
	hub_.worker.post(
		[self = shared_from_this(), image_bytes = head.image_bytes()] { self->begin(image_bytes); });
	return {};
}

Result<> InboundSnapshot::take_part(v1::ImagePart &part)
{
	if (part.unpacked_bytes() == 0 || part.unpacked_bytes() > snapshot_chunk_limit_bytes)
		return fail(ErrorKind::invalid_argument,
			    text("image: a part of ", part.unpacked_bytes(), " bytes, not 1 to ",
				 snapshot_chunk_limit_bytes));
	hub_.worker.post([self = shared_from_this(), offset = part.offset(),
			  packed = std::move(*part.mutable_body()),
			  unpacked_bytes = part.unpacked_bytes()]() mutable {
		self->write(offset, std::move(packed), unpacked_bytes);
	});
	return {};
}

void InboundSnapshot::begin(std::uint64_t image_bytes)
{
	const auto begun =
		hub_.images.begin(message_.from, message_.snapshot->token, image_bytes, hub_.now());
	if (begun)
		ticket_ = begun->ticket;
	go_on(begun ? Result<std::uint64_t>(begun->have_bytes) : std::unexpected(begun.error()));
}

void InboundSnapshot::write(std::uint64_t offset, std::string packed, std::uint32_t unpacked_bytes)
{
	const auto bytes = unpack(std::move(packed), unpacked_bytes);
	go_on(bytes ? hub_.images.write(ticket_, offset, *bytes, hub_.now())
		    : std::unexpected(bytes.error()));
}

void InboundSnapshot::go_on(Result<std::uint64_t> have_bytes)
{
	if (!have_bytes)
		return end(end_of(have_bytes.error()));
	const std::scoped_lock lock(mutex_);
	if (!stream_)
		return;
	if (writing_) {
		progress_bytes_ = *have_bytes;
	} else {
		frame_.set_have_bytes(*have_bytes);
		writing_ = true;
		stream_->write(frame_);
	}
	stream_->read();
}

void InboundSnapshot::written()
{
	const std::scoped_lock lock(mutex_);
	writing_ = false;
	if (!stream_ || !progress_bytes_)
		return;
	frame_.set_have_bytes(*std::exchange(progress_bytes_, std::nullopt));
	writing_ = true;
	stream_->write(frame_);
}

void InboundSnapshot::drained()
{
	if (!inbound_peer_)
		return end({stream_invalid_argument, "image: its head is missing"});
	hub_.worker.post([self = shared_from_this()] { self->finish(); });
}

void InboundSnapshot::finish()
{
	{
		const std::scoped_lock lock(mutex_);
		if (!stream_)
			return;
	}
	if (!hub_.events.is_member(message_.from))
		return end({stream_permission_denied, "its sender is not a member any more"});
	auto path = hub_.images.finish(ticket_);
	if (!path) {
		// A broken stream looks like a finished one. Keep the partial file, so that the transfer can
		// resume.
		if (path.error().kind != ErrorKind::invalid_argument)
			return end(end_of(path.error()));
		return end({stream_aborted, path.error().what});
	}
	inbound_peer_->received_snapshots++;
	hub_.events.on_message(std::move(message_), std::move(*path));
	end({});
}

void InboundSnapshot::end(const StreamEnd &end)
{
	const std::scoped_lock lock(mutex_);
	if (!stream_)
		return;
	if (end.code != stream_ok)
		log::warning(text("cluster: an image", node_ ? text(" of peer ", node_) : "",
				  " was not taken: ", end.what));
	stream_->close(end);
}

void InboundSnapshot::abort(consensus::NodeId node)
{
	const std::scoped_lock lock(mutex_);
	if (stream_ && (node == 0 || node == node_))
		stream_->abort();
}

void InboundSnapshot::tick(Instant now)
{
	const std::scoped_lock lock(mutex_);
	if (stream_ && now - heard_ >= hub_.options.limits.snapshot_timeout)
		stream_->abort();
}

void InboundSnapshot::ended(const StreamEnd &)
{
	{
		const std::scoped_lock lock(mutex_);
		stream_ = nullptr;
	}
	streams_.forget(this);
}

} // namespace neuwerk::cluster
