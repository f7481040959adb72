// Carries requests for intermediate CAs towards a control plane, and the answers back.
#include "cluster/distribution/distributor.h"

#include <utility>

namespace neuwerk::distribution {

void Distributor::announce_ca(const std::optional<std::string> &fingerprint)
{
	const std::scoped_lock lock(mutex_);
	if (std::exchange(announced_ca_, fingerprint) == fingerprint)
		return;
	for (auto &[id, stream] : streams_)
		if (!stream.node_id.empty())
			send_welcome(stream);
}

// Returns the stream of the node or of its relay, unless the node is revoked.
Distributor::Stream *Distributor::stream_towards(const std::string &node_id)
{
	if (!fleet_.contains(node_id))
		return nullptr;
	const v1::FleetNode &node = fleet_.at(node_id);
	const auto found = by_node_.find(root_of(node));
	if (found == by_node_.end() || check_revocation(welcome_.directives(), {node.serial()}, node_id))
		return nullptr;
	return &streams_.at(found->second);
}

// A node asks for itself, and a relay also for the nodes behind it.
void Distributor::keep_request(const Stream &stream, v1::IntermediateRequest &request)
{
	const std::string node_id = request.node_id();
	if (!announced_ca_ || stream_towards(node_id) != &stream ||
	    request.ByteSizeLong() > limits_.intermediate_request_bytes ||
	    requests_.size() >= limits_.intermediate_request_count)
		return;
	if (requests_.insert_or_assign(node_id, std::move(request)).second)
		request_order_.push_back(node_id);
}

std::optional<v1::IntermediateRequest> Distributor::take_intermediate_request()
{
	constexpr std::size_t examined_limit_count = 64;
	const std::scoped_lock lock(mutex_);
	for (std::size_t left = std::min(request_order_.size(), examined_limit_count); left > 0; left--) {
		const std::string node_id = std::move(request_order_.front());
		request_order_.pop_front();
		const Stream *stream = stream_towards(node_id);
		// Answers would pile up behind a bundle on a slow link.
		if (stream && stream->push == Stream::Push::unanswered)
			request_order_.push_back(node_id);
		else if (auto taken = requests_.extract(node_id); stream)
			return std::move(taken.mapped());
	}
	return std::nullopt;
}

void Distributor::send_intermediate(const v1::IntermediateAnswer &answer)
{
	v1::ControlMessage message;
	*message.mutable_intermediate() = answer;
	const std::scoped_lock lock(mutex_);
	if (const Stream *stream = stream_towards(answer.node_id());
	    stream && stream->push != Stream::Push::unanswered)
		stream->link->send(std::make_shared<const std::string>(message.SerializeAsString()));
}

} // namespace neuwerk::distribution
