// Passes the packet thread's events to subscribers in batches. Each subscriber has a bounded queue.
//
// The first event after a quiet period leaves at once. Later ones wait for a full batch, or for one period.
// A sample of a denied or audited packet ends that wait, because neuwerkd names its finding by recent DNS
// answers.
#pragma once

#include "base/broadcast.h"
#include "base/result.h"
#include "dataplane/events/backlog.h"
#include "dataplane/flows/tracker.h"
#include "dataplane/poller/event_ring.h"
#include "dataplane/poller/sleep.h"

#include <cstdint>
#include <thread>

namespace neuwerk::dataplane {

class Subscribers final : public EventSink {
public:
	static constexpr std::size_t batch_limit_count = 1024;
	static constexpr std::size_t queue_limit_count = 32768; // events, of one subscriber

	using Subscription = Broadcast<v1::EventBatch>::Subscription;

	explicit Subscribers(std::chrono::nanoseconds batch_period = event_batch_period);
	[[nodiscard]] Result<> start();
	void stop(); // It delivers the remaining events, and ends the subscriptions.
	~Subscribers() override;

	// Packet thread: never waits. Events may lie in the ring until flush().
	void flush();
	void event(const nw_event &event, const FlowTraffic &traffic) override;
	void mismatch(const nw_event &event, const std::string &server_name) override;
	void tls_denied(const nw_event &event, const std::string &server_name,
			const std::string &detail) override;

	[[nodiscard]] std::shared_ptr<Subscription> subscribe();
	[[nodiscard]] Backlog &backlog()
	{
		return backlog_;
	}

	[[nodiscard]] std::uint64_t lost() const; // for all subscribers or for one

private:
	void push(QueuedEvent event);
	[[nodiscard]] bool is_wait_over(std::size_t awaited_count) const;
	void distribute();
	void await_events(std::size_t count, std::optional<std::uint64_t> timeout_ns);
	void deliver();

	const std::chrono::nanoseconds batch_period_;
	EventRing ring_;
	std::uint64_t reported_ring_losses_ = 0; // belongs to the thread
	Sleep sleep_;
	std::atomic<std::size_t> awaited_count_ = 0; // of events that wake the thread; 0: it is awake
	std::atomic<bool> has_sample_ = false, awaits_sample_ = false;
	std::atomic<bool> stopping_ = false;
	Broadcast<v1::EventBatch> queues_; // The packet thread never touches it.
	Backlog backlog_;
	std::thread thread_;
};

} // namespace neuwerk::dataplane
