// Implements the backlog as two queues, so that the oldest append is found without searching.
#include "cluster/raft/transport/backlog.h"

#include <utility>

namespace neuwerk::cluster {

Backlog::Backlog(std::size_t limit_bytes) : limit_bytes_(limit_bytes) {}

std::size_t Backlog::push(std::string message, bool is_append)
{
	const std::uint64_t newest = ++arrived_;
	bytes_ += message.size() + overhead_bytes;
	(is_append ? appends_ : others_).push_back({newest, std::move(message)});
	std::size_t dropped = 0;
	for (Queue *queue : {&appends_, &others_})
		while (bytes_ > limit_bytes_ && !queue->empty() && queue->front().number != newest) {
			(void)take_front(*queue);
			dropped++;
		}
	return dropped;
}

std::optional<std::string> Backlog::pop()
{
	if (empty())
		return std::nullopt;
	const bool append_is_older =
		others_.empty() || (!appends_.empty() && appends_.front().number < others_.front().number);
	return take_front(append_is_older ? appends_ : others_);
}

std::size_t Backlog::clear()
{
	const std::size_t count = appends_.size() + others_.size();
	appends_.clear();
	others_.clear();
	bytes_ = 0;
	return count;
}

std::string Backlog::take_front(Queue &queue)
{
	std::string message = std::move(queue.front().message);
	queue.pop_front();
	bytes_ -= message.size() + overhead_bytes;
	return message;
}

} // namespace neuwerk::cluster
