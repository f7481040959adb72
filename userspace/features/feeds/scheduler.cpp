// Starts the feeds that have waited longest first.
#include "features/feeds/scheduler.h"

#include "base/crc32c.h"
#include "base/log.h"
#include "base/text.h"

namespace neuwerk::feeds {

std::int64_t Scheduler::leaderless_delay_ms(const StoredFeed &feed, const std::string &node_id)
{
	const Status &status = feed.status;
	const std::uint32_t jitter = crc32c(text(node_id, feed.definition.name, status.failure_count));
	if (status.failure_count != 0 && !status.is_downloading && status.requested_ms == 0)
		return jitter % retry_spread_ms;
	return status.node_id == node_id ? 0 : takeover_ms + jitter % takeover_ms;
}

Scheduler::~Scheduler()
{
	for (auto &[name, job] : jobs_)
		job.thread.request_stop();
}

void Scheduler::start_due(const std::vector<StoredFeed> &feeds, std::int64_t now_ms, bool is_leaderless)
{
	std::multimap<std::int64_t, const StoredFeed *> due;
	const auto seen_due_ms = std::exchange(due_since_ms_, {});
	for (const StoredFeed &feed : feeds) {
		const std::string &name = feed.definition.name;
		const std::int64_t due_ms = feed.status.due_ms(feed.definition, now_ms);
		if (const auto job = jobs_.find(name); job != jobs_.end()) {
			if (job->second.url != feed.definition.url)
				job->second.thread.request_stop();
			continue;
		}
		if (due_ms > now_ms)
			continue;
		// The status of a feed may arrive later than its definition, or be old after a restart.
		if (const std::int64_t delay_ms = is_leaderless ? leaderless_delay_ms(feed, node_id_) : 0;
		    delay_ms != 0) {
			const std::int64_t since_ms =
				seen_due_ms.contains(name) ? std::clamp(seen_due_ms.at(name), due_ms, now_ms)
							   : now_ms;
			due_since_ms_[name] = since_ms;
			if (now_ms - since_ms < delay_ms)
				continue;
		}
		due.emplace(due_ms, &feed);
	}
	// `feeds` may be older than the end of a job, so such a feed starts in the next call at the earliest.
	std::erase_if(jobs_, [&](const auto &each) {
		const Job &job = each.second;
		return job.is_done &&
		       (!job.has_failed || std::abs(now_ms - job.started_ms) >= write_retry_ms);
	});
	for (const auto &[due_ms, feed] : due) {
		if (jobs_.size() >= download_limit_count)
			return;
		Job &job = jobs_[feed->definition.name];
		job.started_ms = now_ms;
		job.url = feed->definition.url;
		job.thread = std::jthread([this, &job, feed = *feed](const std::stop_token &stop) {
			DownloadOptions options = options_();
			options.is_cancelled = [&stop] { return stop.stop_requested(); };
			if (const auto done = repository_.refresh(feed, options);
			    !done && done.error().kind != ErrorKind::conflict) {
				log::warning(text("feed ", feed.definition.name,
						  ": cannot store its state: ", done.error().what));
				job.has_failed = true;
			}
			job.is_done = true;
		});
	}
}

} // namespace neuwerk::feeds
