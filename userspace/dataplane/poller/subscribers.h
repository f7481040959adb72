// Events from the packet thread to everybody who watches, each with a bounded queue of its own.
#pragma once

#include "base/broadcast.h"
#include "base/fd.h"
#include "base/result.h"
#include "dataplane/events/backlog.h"
#include "dataplane/flows/tracker.h"
#include "dataplane/poller/event_ring.h"

#include <cstdint>
#include <thread>

namespace neuwerk::dataplane {

class Subscribers final : public EventSink {
public:
	static constexpr std::size_t batch_limit_count = 1024;
	static constexpr std::size_t queue_limit_count = 32768; // events, of one subscriber

	using Subscription = Broadcast<v1::EventBatch>::Subscription;

	Subscribers();
	[[nodiscard]] Result<> start();
	void stop();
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
	void distribute();
	[[nodiscard]] std::size_t deliver();

	EventRing ring_;
	std::uint64_t reported_ring_losses_ = 0; // belongs to the thread
	Fd arrived_;                             // eventfd
	std::atomic<bool> reader_sleeps_ = false;
	std::atomic<bool> stopping_ = false;
	Broadcast<v1::EventBatch> queues_; // The packet thread never touches it.
	Backlog backlog_;
	std::thread thread_;
};

} // namespace neuwerk::dataplane
