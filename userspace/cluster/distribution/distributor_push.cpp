// Schedules the sending of bundles. The queues hold streams. A node's bundle is chosen when its stream is
// dequeued, so the latest bundle wins.
//
//   idle ─ out of date ─► queued ─ space in the window ─► unanswered ─ ACK or NACK ─► idle
#include "cluster/distribution/distributor.h"

#include <utility>

namespace neuwerk::distribution {

void Distributor::offer(Offer offer)
{
	const std::scoped_lock lock(mutex_);
	next_offer_ = std::move(offer);
	activate_offer();
	pump();
}

void Distributor::activate_offer()
{
	const Instant now = clock_.now();
	if (now < offer_due_ || next_offer_ == offer_)
		return;
	offer_ = next_offer_;
	offer_due_ = now + limits_.coalescing;
	for (auto &[id, stream] : streams_)
		if (!stream.node_id.empty())
			enqueue(stream, queue_);
	if (numbers_.waiting != 0)
		pushing_since_ = now;
}

Frame Distributor::frame_for(const Stream &stream) const
{
	const Payload *payload = offer_.payload_for(stream.node_id);
	if (!payload)
		return nullptr;
	const v1::FleetNode &node = fleet_.at(stream.node_id);
	const bool has_refused_it = stream.retry_at && order(payload->manifest().release(), node.sent()) == 0;
	return has_refused_it && clock_.now() < *stream.retry_at ? nullptr : payload->frame_for(node);
}

void Distributor::enqueue(Stream &stream, std::deque<StreamId> &queue)
{
	if (stream.push != Stream::Push::idle || !frame_for(stream))
		return;
	stream.push = Stream::Push::queued;
	numbers_.waiting++;
	queue.push_back(stream.id);
}

void Distributor::pump()
{
	constexpr Duration second = std::chrono::seconds(1);
	const auto has_room = [&] { return window_bytes_ < limits_.window_bytes; };
	while (!queue_.empty() && has_room())
		(void)send_next(queue_);
	const Instant now = clock_.now();
	new_node_due_ = std::max(new_node_due_, now - second); // a token bucket with a burst of one second
	while (!new_nodes_.empty() && has_room() && new_node_due_ < now)
		if (send_next(new_nodes_))
			new_node_due_ += second / limits_.new_nodes_per_second;
}

bool Distributor::send_next(std::deque<StreamId> &queue)
{
	const auto found = streams_.find(queue.front());
	queue.pop_front();
	if (found == streams_.end())
		return false;
	Stream &stream = found->second;
	Frame frame = frame_for(stream);
	if (!frame) {
		settle(stream);
		return false;
	}
	v1::FleetNode &node = fleet_.edit(stream.node_id);
	const v1::Release &release = offer_.payload_for(stream.node_id)->manifest().release();
	if (order(release, node.sent()) != 0)
		stream.retry_pause = {};
	*node.mutable_sent() = release;
	node.set_bundles_sent(node.bundles_sent() + 1);
	node.set_bytes_sent(node.bytes_sent() + frame->size());
	numbers_.bundles_sent++;
	numbers_.bytes_sent += frame->size();
	stream.push = Stream::Push::unanswered;
	stream.since = clock_.now();
	window_bytes_ += stream.window_bytes = frame->size();
	stream.link->send(std::move(frame));
	return true;
}

// The retry delay for the same release also applies after an ACK, so no answer can cause a busy loop.
void Distributor::answered(Stream &stream)
{
	const v1::Report &report = fleet_.at(stream.node_id).report();
	if (const auto *known = std::ranges::find(code::all, report.refusal().code());
	    known != code::all.end())
		numbers_.refusals[*known]++;
	stream.retry_pause = std::clamp(2 * stream.retry_pause, limits_.first_retry, limits_.longest_retry);
	stream.retry_at.reset();
	if (frame_for(stream))
		stream.retry_at = clock_.now() + stream.retry_pause;
	settle(stream);
	send_trust(stream);
	enqueue(stream, queue_);
}

void Distributor::settle(Stream &stream)
{
	window_bytes_ -= std::exchange(stream.window_bytes, 0);
	if (std::exchange(stream.push, Stream::Push::idle) == Stream::Push::idle)
		return;
	if (--numbers_.waiting == 0 && pushing_since_)
		numbers_.last_push = clock_.now() - *std::exchange(pushing_since_, std::nullopt);
}

} // namespace neuwerk::distribution
