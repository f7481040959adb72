// Publishes XDP's denial counts once a second, and passes traffic events and open flows to the findings.
#pragma once

#include "base/loop_thread.h"
#include "controller/policy/policy_controller.h"
#include "controller/supervision/poller_client.h"
#include "telemetry/findings/observe.h"
#include "telemetry/traffic/traffic_decoder.h"

#include <atomic>
#include <string>

namespace neuwerk::daemon {

class TrafficRecorder;

// It has its own thread, because its writes wait for the disk.
class FindingCollector {
public:
	static constexpr std::chrono::seconds period{1};

	struct Dependencies {
		observe::Observer &observer;
		Enforcer &enforcer;
		telemetry::TrafficDecoder &decoder;
		PollerLink &poller;
		telemetry::EventFeed &events;
		TrafficRecorder *traffic = nullptr;
	};
	explicit FindingCollector(Dependencies deps);
	~FindingCollector();

	// Runs one round. Only one thread may call it.
	void round();
	void start();
	void stop(); // with a last round

	// Counts the denied packets that did not fit in XDP's table and are in no finding.
	[[nodiscard]] std::uint64_t uncounted_packets() const
	{
		return uncounted_packets_;
	}

private:
	void tick(bool is_last);

	Dependencies deps_;
	std::string last_error_;
	std::atomic<std::uint64_t> uncounted_packets_ = 0;
	std::optional<LoopThread> thread_;
	telemetry::Subscriptions subscriptions_;
};

} // namespace neuwerk::daemon
