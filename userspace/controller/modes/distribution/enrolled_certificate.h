// Obtains a data plane's certificate from the cluster CA with a bootstrap token. A renewal joins again with
// the same key, so it also works after the certificate expired or the CA was replaced.
#pragma once

#include "base/loop_thread.h"
#include "controller/modes/distribution/stream_listener.h"

#include <atomic>
#include <functional>
#include <string>

namespace neuwerk::daemon {

class EnrolledCertificate {
public:
	static constexpr Duration first_pause = std::chrono::seconds(1),
				  longest_pause = std::chrono::seconds(60);
	// While its stream is open, a relay learns of a new CA only by joining again.
	static constexpr Duration relay_period = std::chrono::hours(1);

	EnrolledCertificate(const SubscriptionConfig &config, v1::NodeFacts node, const Clock &clock,
			    std::function<std::int64_t()> now_ms);

	// Reports whether TLS with the parent fails, which can mean that the CA has changed.
	void set_tls_failing(bool is_tls_failing)
	{
		is_tls_failing_ = is_tls_failing;
	}
	[[nodiscard]] std::string fault() const
	{
		return fault_.get();
	}

private:
	void renew_if_due();
	[[nodiscard]] bool is_due() const;
	[[nodiscard]] Result<std::string> own_key();
	[[nodiscard]] Result<> join();

	const SubscriptionConfig &config_;
	const v1::NodeFacts node_;
	const distribution::TlsPaths paths_;
	const Clock &clock_;
	const std::function<std::int64_t()> now_ms_;
	SystemFiles files_;
	Instant next_attempt_{}, next_for_relay_{};
	Duration pause_ = first_pause;
	std::atomic<bool> is_tls_failing_ = false;
	Fault fault_;
	LoopThread thread_; // last: it uses the rest
};

} // namespace neuwerk::daemon
