// Passes XDP's denial counts, and the flows for a wiretap, to the observer once a second.
#pragma once

#include "controller/policy/policy_controller.h"
#include "controller/supervision/poller_client.h"
#include "telemetry/findings/observe.h"

#include <atomic>
#include <condition_variable>
#include <mutex>
#include <string>
#include <thread>

namespace neuwerk::daemon {

class TrafficRecorder;

// Shows all denials to a later component. Each callback may be empty.
struct DenialTap {
	Enforcer::TakeDenial on_counted;
	// Runs after each pass over the counts, with the packets that did not fit in XDP's table.
	std::function<void(std::uint64_t overflow_packets)> on_round;
	// Gets the events tls_denied and name_mismatch, on any thread, until Status is destroyed.
	std::function<void(const v1::Event &)> on_tls;
};

// It has its own thread, because its writes wait for the disk.
class FindingCollector {
public:
	static constexpr std::chrono::seconds period{1};

	struct Dependencies {
		observe::Observer &observer;
		Enforcer &enforcer;
		Generations &generations;
		PollerLink &poller;
		std::function<void(const Address &destination)> on_denied = {};
		TrafficRecorder *traffic = nullptr;
		std::function<void(const v1::Event &, std::uint64_t packet_count)> on_contact = {};
		DenialTap tap = {};
	};
	explicit FindingCollector(Dependencies deps);
	~FindingCollector();

	// One round; the thread calls it, tests do. Not from two threads.
	void round();
	void start();
	void stop(); // with a last round

	// Counts the denied packets that did not fit in XDP's table and are in no finding.
	[[nodiscard]] std::uint64_t uncounted_packets() const
	{
		return uncounted_packets_;
	}

private:
	void run();

	Dependencies deps_;
	std::mutex mutex_;
	std::condition_variable stopped_;
	bool stopping_ = false; // under mutex_
	std::string last_error_;
	std::atomic<std::uint64_t> uncounted_packets_ = 0;
	std::thread thread_;
};

} // namespace neuwerk::daemon
