// Events from the packet thread to everybody who watches, each with a bounded queue of its own.
#pragma once

#include "base/fd.h"
#include "base/result.h"
#include "dataplane/flows/tracker.h"
#include "dataplane/poller/event_ring.h"

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <list>
#include <mutex>
#include <thread>

namespace neuwerk::dataplane {

class Subscribers final : public EventSink {
public:
	static constexpr std::size_t batch_limit_count = 1024;
	static constexpr std::size_t queue_limit_count = 32768; // events, of one subscriber

	class Subscription {
	public:
		// Puts the oldest of what waits in the place of `batch`. False: nothing came within
		// `patience`.
		[[nodiscard]] bool next(v1::EventBatch &batch, std::chrono::milliseconds patience);

	private:
		friend class Subscribers;
		std::mutex mutex_;
		std::condition_variable arrived_;
		std::deque<v1::EventBatch> queue_;
		std::size_t queued_count_ = 0; // events
		std::uint64_t lost_ = 0;
	};

	[[nodiscard]] Result<> start();
	void stop();
	~Subscribers() override;

	// Packet thread: never waits. Events may lie in the ring until flush().
	void flush();
	void event(const nw_event &event, const FlowTraffic &traffic) override;
	void mismatch(const nw_event &event, const std::string &server_name) override;

	[[nodiscard]] std::list<Subscription>::iterator subscribe();
	void unsubscribe(std::list<Subscription>::iterator subscription);

	[[nodiscard]] std::uint64_t lost() const; // for all subscribers or for one

private:
	void distribute();
	[[nodiscard]] std::size_t deliver();

	EventRing ring_;
	Fd arrived_; // eventfd
	std::atomic<bool> reader_sleeps_ = false;
	std::atomic<bool> stopping_ = false;
	std::atomic<std::uint64_t> overtaken_count_ = 0; // in queues
	std::thread thread_;
	std::mutex mutex_; // of the list
	std::list<Subscription> subscriptions_;
};

} // namespace neuwerk::dataplane
