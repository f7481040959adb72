// Tracks a bounded set of incoming streams of one kind. Each stream keeps its own user alive.
#pragma once

#include "store/consensus/message.h"

#include <map>
#include <memory>
#include <mutex>
#include <vector>

namespace neuwerk::cluster {

class Hub;

template <typename User>
class OpenStreams {
public:
	// More at once are refused: a peer has one of each kind, two for a moment.
	static constexpr std::size_t limit_count = 4 * consensus::members_limit_count;

	explicit OpenStreams(Hub &hub) : hub_(hub) {}

	[[nodiscard]] std::shared_ptr<User> make() // null: too many
	{
		const std::scoped_lock lock(mutex_);
		if (streams_.size() >= limit_count)
			return nullptr;
		auto stream = std::make_shared<User>(hub_, *this);
		streams_.emplace(stream.get(), stream);
		return stream;
	}

	void forget(User *stream)
	{
		const std::scoped_lock lock(mutex_);
		streams_.erase(stream);
	}

	template <typename Action>
	void for_each(const Action &action)
	{
		std::vector<std::shared_ptr<User>> alive;
		{
			const std::scoped_lock lock(mutex_);
			for (const auto &[_, stream] : streams_)
				if (auto found = stream.lock())
					alive.push_back(std::move(found));
		}
		for (const auto &stream : alive)
			action(*stream);
	}

private:
	Hub &hub_;
	std::mutex mutex_;
	std::map<User *, std::weak_ptr<User>> streams_;
};

} // namespace neuwerk::cluster
