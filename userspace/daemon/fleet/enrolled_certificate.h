// The certificate of a data plane from the cluster's CA. It joins with a bootstrap token, and renews by
// joining again with the same key: that also works after months in a box, and after the CA was replaced.
#pragma once

#include "daemon/fleet/loop_thread.h"
#include "daemon/fleet/stream_listener.h"

#include <atomic>
#include <functional>
#include <string>

namespace neuwerk::daemon {

class EnrolledCertificate {
public:
	static constexpr Duration first_pause = std::chrono::seconds(1),
				  longest_pause = std::chrono::seconds(60);
	// A relay hears of a new CA by nothing else while its own stream stands.
	static constexpr Duration relay_period = std::chrono::hours(1);

	EnrolledCertificate(const SubscriptionConfig &config, v1::NodeFacts node, const Clock &clock,
			    std::function<std::int64_t()> now_ms);

	// Whether TLS with the parent fails: the CA may be another by now.
	void doubt(bool is_doubted)
	{
		is_doubted_ = is_doubted;
	}
	[[nodiscard]] std::string fault() const
	{
		return fault_.get();
	}

private:
	void look();
	[[nodiscard]] bool is_due() const;
	[[nodiscard]] Result<std::string> own_key();
	[[nodiscard]] Result<> join();

	const SubscriptionConfig &config_;
	const v1::NodeFacts node_;
	const distribution::TlsPaths paths_;
	const Clock &clock_;
	const std::function<std::int64_t()> now_ms_;
	SystemFiles files_;
	Instant next_look_{}, next_for_relay_{};
	Duration pause_ = first_pause;
	std::atomic<bool> is_doubted_ = false;
	Fault fault_;
	LoopThread thread_; // last: it uses the rest
};

} // namespace neuwerk::daemon
