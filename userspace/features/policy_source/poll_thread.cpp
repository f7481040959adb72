// Polls until neuwerkd stops or a reload brings new settings.
#include "features/policy_source/poll_thread.h"

#include "base/log.h"
#include "base/text.h"
#include "controller/modes/leaderless/leaderless_node.h"
#include "controller/modes/raft/cluster_node.h"

namespace neuwerk::daemon {

SourcePollThread::SourcePollThread(Context &context, PolicyComponent &policy, ClusterNode &cluster,
				   LeaderlessNode &leaderless)
    : context_(context), policy_(policy), cluster_(cluster), leaderless_(leaderless)
{
}

void SourcePollThread::configure(const Config &config, bool is_reload)
{
	const auto &source = config.of<policy_source::SourceConfig>();
	const std::scoped_lock lock(mutex_);
	order_ = {source, config.of<aws::Settings>(), is_reload};
	if (status_.url != source.shown_url())
		status_ = {.url = source.shown_url(), .poll_counts = status_.poll_counts};
	wake_.notify_all();
}

void SourcePollThread::start()
{
	thread_ = std::jthread([this](const std::stop_token &stop) { run(stop); });
}

void SourcePollThread::stop()
{
	thread_ = {};
}

policy_source::SourceStatus SourcePollThread::status() const
{
	const std::scoped_lock lock(mutex_);
	return status_;
}

void SourcePollThread::run(const std::stop_token &stop)
{
	while (!stop.stop_requested()) {
		std::unique_lock lock(mutex_);
		wake_.wait(lock, stop, [this] { return order_.has_value(); });
		const std::optional<Order> order = std::exchange(order_, std::nullopt);
		lock.unlock();
		if (order && !order->source.url.empty())
			follow(*order, stop);
	}
}

void SourcePollThread::follow(const Order &order, const std::stop_token &stop)
{
	using namespace policy_source;
	const auto is_cancelled = [&] {
		const std::scoped_lock lock(mutex_);
		return stop.stop_requested() || order_.has_value();
	};
	Downloader downloader(order.source, order.aws, context_.files,
			      {context_.clock, context_.now_ms, is_cancelled});
	Policies &policies = policy_.policies();
	Follower follower(
		order.source,
		{.clock = context_.clock,
		 .download = std::bind_front(&Downloader::get, &downloader),
		 .history = [&] { return policies.policy_history(); },
		 .revision = [&](std::uint64_t revision) { return policies.policy_at(revision); },
		 .write =
			 [&](const PolicyWrite &next) {
				 return is_cancelled() ? Result<>(fail(ErrorKind::unavailable, "cancelled"))
						       : write(next);
			 },
		 .peers = [this] { return peers(); }});
	if (order.is_forced)
		follower.force();
	for (std::string logged; !is_cancelled();) {
		const Poll poll = follower.poll();
		std::unique_lock lock(mutex_);
		if (stop.stop_requested() || order_)
			return;
		status_.record(poll, context_.now_ms());
		// The text of a network error can differ each time, so only the first one of an outage is a
		// warning.
		if (status_.error != logged && !status_.error.empty())
			log::write(logged.empty() ? log::Level::warning : log::Level::info,
				   text("policy.url: ", status_.url, " was not applied: ", status_.error));
		else if (status_.error != logged)
			log::info(text("policy.url: ", status_.url, " is loaded"));
		logged = status_.error;
		wake_.wait_for(lock, stop, poll.pause, [this] { return order_.has_value(); });
	}
}

// Without a quorum, a write would block all other policy writes until its timeout.
Result<> SourcePollThread::write(const api::PolicyWrite &write)
{
	if (cluster_.cluster() && cluster_.cluster()->raft_view().leader.empty())
		return fail(ErrorKind::unavailable, "the cluster has no leader");
	return policy_.policies().write_policy(write).transform([](const PolicyWritten &written) {
		for (const std::string &warning : written.warnings)
			log::warning("policy.url: " + warning);
	});
}

policy_source::Peers SourcePollThread::peers() const
{
	policy_source::Peers peers;
	const auto records = leaderless_.status();
	if (!records)
		return peers;
	const auto self = std::ranges::find_if(records->members, &RecordsMember::is_self);
	for (const RecordsMember &member : records->members)
		if (self != records->members.end() && member.peer && member.id < self->id)
			peers.rank++;
	for (const leaderless::Conflict &conflict : records->conflicts)
		peers.lost_revisions.insert(conflict.revision);
	return peers;
}

} // namespace neuwerk::daemon
