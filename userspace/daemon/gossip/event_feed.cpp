// Each watcher has a queue of text.
#include "daemon/gossip/event_feed.h"

#include "base/text.h"

namespace neuwerk::daemon {

class EventFeed::Stream final : public api::StreamSource {
public:
	std::string take() override
	{
		const std::lock_guard lock(mutex_);
		if (const std::size_t lost = std::exchange(lost_count_, 0))
			queued_ += text("event: lost\ndata: ", lost, "\n\n");
		return std::exchange(queued_, {});
	}
	[[nodiscard]] bool ended() const override
	{
		return false;
	}
	void on_ready(std::function<void()> wake) override
	{
		const std::lock_guard lock(mutex_);
		wake_ = std::move(wake);
	}
	void add(const std::string &json)
	{
		const std::lock_guard lock(mutex_);
		if (queued_.size() < queue_limit_bytes)
			queued_ += text("data: ", json, "\n\n");
		else
			lost_count_++;
		if (wake_)
			wake_();
	}

private:
	std::mutex mutex_;
	std::string queued_ = ": subscribed\n\n";
	std::size_t lost_count_ = 0;
	std::function<void()> wake_;
};

std::shared_ptr<api::StreamSource> EventFeed::watch()
{
	auto stream = std::make_shared<Stream>();
	const std::lock_guard lock(mutex_);
	std::erase_if(streams_, [](const auto &each) { return each.expired(); });
	streams_.push_back(stream);
	return stream;
}

void EventFeed::publish(const std::function<std::string()> &json)
{
	const std::lock_guard lock(mutex_);
	std::string made;
	for (const auto &each : streams_)
		if (const auto stream = each.lock())
			stream->add(made.empty() ? made = json() : made);
}

} // namespace neuwerk::daemon
