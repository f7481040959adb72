// Downloads each feed when it is due. A slow publisher occupies one thread and delays no other feed.
#pragma once

#include "features/feeds/repository.h"

#include <atomic>
#include <thread>

namespace neuwerk::feeds {

// Not thread-safe.
class Scheduler {
public:
	static constexpr std::size_t download_limit_count = 8; // at the same time
	static constexpr std::int64_t write_retry_ms = 5000;
	// In a leaderless cluster, another member takes over a feed that it has seen due for one to two times
	// this.
	static constexpr std::int64_t takeover_ms = 120'000;
	// After a failure, each member waits a random part of this, so that another one can try.
	static constexpr std::int64_t retry_spread_ms = 60'000;

	Scheduler(Repository &repository, std::string node_id, std::function<DownloadOptions()> options)
	    : repository_(repository), node_id_(std::move(node_id)), options_(std::move(options))
	{
	}
	~Scheduler(); // cancels the downloads

	void start_due(const std::vector<StoredFeed> &feeds, std::int64_t now_ms, bool is_leaderless);
	// Returns how long a member lets a due feed wait.
	[[nodiscard]] static std::int64_t leaderless_delay_ms(const StoredFeed &feed,
							      const std::string &node_id);

private:
	struct Job {
		std::atomic<bool> is_done = false, has_failed = false;
		std::int64_t started_ms = 0;
		std::string url;
		std::jthread thread;
	};

	Repository &repository_;
	const std::string node_id_;
	const std::function<DownloadOptions()> options_;
	std::map<std::string, Job> jobs_;
	std::map<std::string, std::int64_t> due_since_ms_; // of the feeds that wait
};

} // namespace neuwerk::feeds
