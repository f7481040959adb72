// Sends Raft snapshots.
#include "cluster/raft/transport/snapshot_sender.h"

#include "base/log.h"
#include "base/text.h"
#include "cluster/raft/transport/codec.h"
#include "cluster/raft/transport/connection_timer.h"

#include <algorithm>

namespace neuwerk::cluster {

namespace {

// Whether a retry would get the same error.
bool is_final(int code)
{
	return code == stream_invalid_argument || code == stream_permission_denied ||
	       code == stream_resource_exhausted || code == stream_failed_precondition ||
	       code == stream_data_loss || code == stream_unauthenticated;
}

} // namespace

SnapshotSender::SnapshotSender(Hub &hub, DialSnapshot dial, consensus::NodeId node, std::string endpoint)
    : hub_(hub), dial_(std::move(dial)), node_(node), endpoint_(std::move(endpoint)),
      pause_(ConnectionTimer::first_pause)
{
}

void SnapshotSender::send(consensus::Message message)
{
	const std::string token = message.snapshot ? message.snapshot->token : std::string();
	Job job{encode_message(std::move(message)), token, nullptr, hub_.now()};
	std::uint64_t number = 0;
	{
		const std::scoped_lock lock(mutex_);
		job_ = std::move(job);
		number = ++number_;
		pause_ = ConnectionTimer::first_pause;
		dial_at_ = hub_.now();
		if (stream_)
			stream_->abort();
	}
	hub_.worker.post([self = shared_from_this(), number, token] { self->open(number, token); });
}

void SnapshotSender::open(std::uint64_t number, const std::string &token)
{
	auto path = hub_.events.image_of(token);
	auto image = path ? open_snapshot(*path) : Result<SnapshotFile>(std::unexpected(path.error()));
	bool report = false;
	{
		const std::scoped_lock lock(mutex_);
		if (!job_ || number != number_)
			return;
		if (image && !aborted_)
			job_->image = std::make_shared<SnapshotFile>(std::move(*image));
		else
			report = finish(false, image ? "the peer was closed" : image.error().what);
	}
	if (report)
		hub_.events.on_snapshot_sent(node_, false);
}

void SnapshotSender::tick(Instant now)
{
	std::string endpoint;
	bool report = false;
	{
		const std::scoped_lock lock(mutex_);
		if (!job_ || !job_->image)
			return;
		const Duration quiet = now - job_->progressed;
		if (quiet >= hub_.options.limits.snapshot_timeout) {
			report = finish(false, "no progress for too long");
			if (stream_)
				stream_->abort();
		} else if (stream_) {
			if (quiet >= hub_.options.limits.snapshot_stall && now >= dial_at_) {
				dial_at_ = now + hub_.options.limits.snapshot_stall; // restarts the timeout
				stream_->abort();
			}
		} else if (!dialling_ && now >= dial_at_) {
			dialling_ = true;
			dial_at_ = now + hub_.options.limits.snapshot_stall;
			endpoint = endpoint_;
		}
	}
	if (report)
		hub_.events.on_snapshot_sent(node_, false);
	if (!endpoint.empty())
		dial_(endpoint, shared_from_this()); // calls opened()
}

void SnapshotSender::move_to(std::string endpoint)
{
	const std::scoped_lock lock(mutex_);
	endpoint_ = std::move(endpoint);
}

void SnapshotSender::abort()
{
	bool report = false;
	{
		const std::scoped_lock lock(mutex_);
		aborted_ = true;
		report = job_ && finish(false, "the peer was closed");
		if (stream_)
			stream_->abort();
	}
	// Report on the worker, because the caller may hold a lock that on_snapshot_sent needs.
	if (report)
		hub_.worker.post([self = shared_from_this()] {
			self->hub_.events.on_snapshot_sent(self->node_, false);
		});
}

bool SnapshotSender::is_finished() const
{
	const std::scoped_lock lock(mutex_);
	return aborted_ && !stream_ && !dialling_;
}

std::uint64_t SnapshotSender::sent_snapshots() const
{
	const std::scoped_lock lock(mutex_);
	return sent_snapshots_;
}

bool SnapshotSender::finish(bool arrived, std::string_view why)
{
	if (arrived)
		sent_snapshots_++;
	else
		log::warning(text("cluster: image for peer ", node_, " at ", endpoint_, ": ", why));
	job_.reset();
	return true;
}

void SnapshotSender::opened(Stream<v1::ImageChunk> &stream)
{
	const std::scoped_lock lock(mutex_);
	stream_ = &stream;
	dialling_ = greeted_ = writing_ = reading_ = closing_ = false;
	confirmed_bytes_ = next_offset_ = 0;
	session_++;
	stream_number_ = number_;
	stream.read();
	if (!job_ || !job_->image) {
		stream.abort();
		return;
	}
	chunk_.Clear();
	v1::ImageHead &head = *chunk_.mutable_head();
	*head.mutable_hello() = hub_.hello_to(node_);
	head.set_message(job_->message);
	head.set_image_bytes(job_->image->bytes);
	writing_ = true;
	stream.write(chunk_);
}

void SnapshotSender::arrived(v1::ImageProgress &progress)
{
	const auto identified = greeted_ ? Result<consensus::NodeId>(node_)
					 : hub_.events.identify(stream_->peer_certificate());
	const std::scoped_lock lock(mutex_);
	const auto leave = [this] {
		stream_->abort();
		stream_->read(); // only a read that fails lets the stream end
	};
	if (!job_ || stream_number_ != number_)
		return leave();
	const std::uint64_t have_bytes = progress.have_bytes();
	if (!identified || *identified != node_ || have_bytes > job_->image->bytes) {
		log::warning(text("cluster: image for peer ", node_, " at ", endpoint_,
				  ": what answers there is not the peer"));
		return leave();
	}
	if (!std::exchange(greeted_, true))
		next_offset_ = have_bytes;
	confirmed_bytes_ = have_bytes;
	if (have_bytes > job_->have_bytes) {
		job_->have_bytes = have_bytes;
		job_->progressed = hub_.now();
		pause_ = ConnectionTimer::first_pause;
	}
	pump();
	stream_->read();
}

void SnapshotSender::written()
{
	const std::scoped_lock lock(mutex_);
	writing_ = false;
	pump();
}

void SnapshotSender::pump()
{
	if (!stream_ || !job_ || stream_number_ != number_ || !greeted_ || writing_ || reading_ || closing_)
		return;
	if (next_offset_ == job_->image->bytes) {
		closing_ = true;
		stream_->close({});
		return;
	}
	const std::uint64_t window_bytes = window_chunks * hub_.options.limits.snapshot_chunk_bytes;
	if (next_offset_ >= confirmed_bytes_ + window_bytes)
		return;
	reading_ = true;
	hub_.worker.post([self = shared_from_this(), number = number_, session = session_,
			  image = job_->image,
			  offset = next_offset_] { self->read(number, session, image, offset); });
}

void SnapshotSender::read(std::uint64_t number, std::uint64_t session,
			  const std::shared_ptr<SnapshotFile> &image, std::uint64_t offset)
{
	const std::uint64_t count =
		std::min<std::uint64_t>(hub_.options.limits.snapshot_chunk_bytes, image->bytes - offset);
	auto bytes = read_snapshot(*image, offset, count);
	std::string packed = bytes ? pack(std::move(*bytes)) : std::string();
	bool report = false;
	{
		const std::scoped_lock lock(mutex_);
		if (!job_ || number != number_)
			return;
		if (!bytes) {
			report = finish(false, bytes.error().what);
			if (stream_)
				stream_->abort();
		} else if (stream_ && session == session_) {
			reading_ = false;
			chunk_.Clear();
			v1::ImagePart &part = *chunk_.mutable_part();
			part.set_offset(offset);
			part.set_unpacked_bytes(static_cast<std::uint32_t>(count));
			part.set_body(std::move(packed));
			next_offset_ = offset + count;
			writing_ = true;
			stream_->write(chunk_);
		}
	}
	if (report)
		hub_.events.on_snapshot_sent(node_, false);
}

void SnapshotSender::ended(const StreamEnd &end)
{
	bool report = false;
	bool arrived = false;
	{
		const std::scoped_lock lock(mutex_);
		stream_ = nullptr;
		if (job_ && stream_number_ == number_) {
			arrived = closing_ && end.code == stream_ok;
			if (arrived || is_final(end.code)) {
				report = finish(arrived, end.what);
			} else {
				dial_at_ = hub_.now() + pause_;
				pause_ = std::min(2 * pause_, ConnectionTimer::longest_pause);
			}
		}
		greeted_ = writing_ = reading_ = closing_ = false;
	}
	if (report)
		hub_.events.on_snapshot_sent(node_, arrived);
}

} // namespace neuwerk::cluster
