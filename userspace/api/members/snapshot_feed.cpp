// Renders snapshots on one thread, and gives each stream the newest one.
#include "api/members/snapshot_feed.h"

#include "base/text.h"

#include <utility>

namespace neuwerk::api {

class SnapshotStream final : public StreamSource {
public:
	std::string take() override
	{
		const std::lock_guard lock(mutex_);
		return std::exchange(event_, "");
	}
	[[nodiscard]] bool ended() const override
	{
		return false; // the server ends it
	}
	void on_ready(std::function<void()> wake) override
	{
		const std::lock_guard lock(mutex_);
		wake_ = std::move(wake);
	}
	void show(const std::string &event)
	{
		std::function<void()> wake;
		{
			const std::lock_guard lock(mutex_);
			event_ = event;
			wake = wake_;
		}
		if (wake)
			wake();
	}

private:
	std::mutex mutex_;
	std::string event_; // not taken yet
	std::function<void()> wake_;
};

SnapshotFeed::SnapshotFeed(std::function<std::string()> render, std::chrono::milliseconds interval)
    : render_(std::move(render)), interval_(interval),
      thread_([this](const std::stop_token &stop) { run(stop); })
{
}

SnapshotFeed::~SnapshotFeed() = default;

std::shared_ptr<StreamSource> SnapshotFeed::watch()
{
	auto stream = std::make_shared<SnapshotStream>();
	const std::lock_guard lock(mutex_);
	streams_.push_back(stream);
	has_new_ = true;
	changed_.notify_all();
	return stream;
}

void SnapshotFeed::run(const std::stop_token &stop)
{
	std::unique_lock lock(mutex_);
	while (true) {
		if (streams_.empty())
			changed_.wait(lock, stop, [&] { return has_new_; });
		else
			changed_.wait_for(lock, stop, interval_, [&] { return has_new_; });
		if (stop.stop_requested())
			return;
		has_new_ = false;
		std::vector<std::shared_ptr<SnapshotStream>> streams;
		std::erase_if(streams_, [&](const std::weak_ptr<SnapshotStream> &each) {
			if (auto stream = each.lock())
				streams.push_back(std::move(stream));
			return each.expired();
		});
		lock.unlock();
		if (!streams.empty()) {
			const std::string event = text("data: ", render_(), "\n\n");
			for (const auto &stream : streams)
				stream->show(event);
		}
		streams.clear();
		lock.lock();
	}
}

} // namespace neuwerk::api
