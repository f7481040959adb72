// Merges event streams, and runs the thread that subscribes to the members.
#include "api/members/stream_merger.h"

#include <boost/json.hpp>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

namespace neuwerk::api {

namespace json = boost::json;

namespace {

constexpr std::string_view event_end = "\n\n";

std::string gap(const std::string &node_id, std::string_view reason)
{
	const json::object data{{"node_id", node_id}, {"reason", reason}};
	return "event: gap\ndata: " + json::serialize(data) + std::string(event_end);
}

} // namespace

class MergedStream final : public StreamSource {
public:
	MergedStream(std::shared_ptr<StreamSource> own, StreamMerger::Subscribe subscribe)
	    : own_(std::move(own)), subscribe_(std::move(subscribe))
	{
	}

	std::string take() override
	{
		std::vector<Member> broken; // destroyed outside the lock
		const std::lock_guard lock(mutex_);
		std::string out = std::exchange(notices_, "");
		out += own_->take();
		for (Member &member : members_)
			out += take_whole(member);
		const auto rest = std::ranges::stable_partition(
			members_, [](const Member &member) { return !member.is_broken; });
		for (Member &member : rest) {
			if (lacking_.insert(member.node_id).second)
				out += gap(member.node_id, "its stream broke off");
			broken.push_back(std::move(member));
		}
		members_.erase(rest.begin(), rest.end());
		return out;
	}
	[[nodiscard]] bool ended() const override
	{
		return own_->ended();
	}
	void on_ready(std::function<void()> wake) override
	{
		const std::lock_guard lock(mutex_);
		wake_ = std::move(wake);
		own_->on_ready(wake_);
		for (Member &member : members_)
			member.stream->on_ready(wake_);
	}

	// For the merger's thread.
	[[nodiscard]] std::vector<std::string> missing(std::vector<std::string> wanted) const
	{
		const std::lock_guard lock(mutex_);
		std::erase_if(wanted, [&](const std::string &node_id) {
			return std::ranges::find(members_, node_id, &Member::node_id) != members_.end();
		});
		return wanted;
	}
	[[nodiscard]] Result<std::shared_ptr<StreamSource>> subscribe(const std::string &node_id) const
	{
		return subscribe_(node_id);
	}
	void add(const std::string &node_id, std::shared_ptr<StreamSource> stream)
	{
		std::function<void()> wake;
		{
			const std::lock_guard lock(mutex_);
			lacking_.erase(node_id);
			if (wake_)
				stream->on_ready(wake_);
			members_.push_back({node_id, std::move(stream), {}, false});
			wake = wake_;
		}
		if (wake) // the stream may have had data before on_ready() was called
			wake();
	}
	void lack(const std::string &node_id, std::string_view reason)
	{
		std::function<void()> wake;
		{
			const std::lock_guard lock(mutex_);
			if (!lacking_.insert(node_id).second)
				return;
			notices_ += gap(node_id, reason);
			wake = wake_;
		}
		if (wake)
			wake();
	}

private:
	struct Member {
		std::string node_id;
		std::shared_ptr<StreamSource> stream;
		std::string unfinished; // the beginning of an event
		bool is_broken;
	};

	static std::string take_whole(Member &member)
	{
		member.is_broken = member.stream->ended(); // before take(): nothing comes after it
		member.unfinished += member.stream->take();
		const std::size_t end = member.unfinished.rfind(event_end);
		std::string whole;
		if (end != std::string::npos) {
			whole = member.unfinished.substr(0, end + event_end.size());
			member.unfinished.erase(0, whole.size());
		}
		member.is_broken |= member.unfinished.size() > unfinished_event_bytes;
		return whole;
	}

	const std::shared_ptr<StreamSource> own_;
	const StreamMerger::Subscribe subscribe_;
	mutable std::mutex mutex_;
	std::vector<Member> members_;
	std::set<std::string> lacking_; // the client knows that their events are missing
	std::string notices_;           // one per member at most
	std::function<void()> wake_;
};

StreamMerger::StreamMerger(std::function<std::vector<std::string>()> members,
			   std::chrono::milliseconds interval)
    : members_(std::move(members)), interval_(interval),
      thread_([this](const std::stop_token &stop) { run(stop); })
{
}

StreamMerger::~StreamMerger() = default;

std::shared_ptr<StreamSource> StreamMerger::merge(std::shared_ptr<StreamSource> own, Subscribe subscribe)
{
	auto merged = std::make_shared<MergedStream>(std::move(own), std::move(subscribe));
	const std::lock_guard lock(mutex_);
	streams_.push_back(merged);
	has_new_ = true;
	changed_.notify_all();
	return merged;
}

void StreamMerger::run(const std::stop_token &stop)
{
	std::unique_lock lock(mutex_);
	while (true) {
		changed_.wait_for(lock, stop, interval_, [&] { return has_new_; });
		if (stop.stop_requested())
			return;
		has_new_ = false;
		std::vector<std::shared_ptr<MergedStream>> streams;
		std::erase_if(streams_, [&](const std::weak_ptr<MergedStream> &each) {
			if (auto stream = each.lock())
				streams.push_back(std::move(stream));
			return each.expired();
		});
		lock.unlock();
		subscribe(streams, stop);
		streams.clear();
		lock.lock();
	}
}

// An unreachable node is tried once per round, not once per stream.
void StreamMerger::subscribe(const std::vector<std::shared_ptr<MergedStream>> &streams,
			     const std::stop_token &stop) const
{
	if (streams.empty())
		return;
	const std::vector<std::string> wanted = members_();
	std::map<std::string, std::string> unreachable; // and why
	for (const auto &stream : streams)
		for (const std::string &node_id : stream->missing(wanted)) {
			if (stop.stop_requested())
				return;
			if (const auto found = unreachable.find(node_id); found != unreachable.end()) {
				stream->lack(node_id, found->second);
				continue;
			}
			auto subscribed = stream->subscribe(node_id);
			if (subscribed) {
				stream->add(node_id, std::move(*subscribed));
				continue;
			}
			stream->lack(node_id, subscribed.error().what);
			if (subscribed.error().kind == ErrorKind::unavailable)
				unreachable.emplace(node_id, subscribed.error().what);
		}
}

} // namespace neuwerk::api
