// A data plane's end of the stream: keeps one open to a parent, adopts bundles, reports. With a Distributor
// of its own it is a relay, and passes on the bundle that it enforces.
#pragma once

#include "distribution/bundle_keeper.h"
#include "distribution/denial_meter.h"
#include "distribution/dial_order.h"
#include "distribution/distributor.h"

#include <functional>
#include <optional>
#include <string>

namespace neuwerk::distribution {

// The way to one parent at a time. No call blocks, or calls the Subscriber.
class Uplink {
public:
	virtual ~Uplink() = default;
	virtual void dial(const std::string &address) = 0;
	virtual void send(v1::NodeMessage message) = 0;      // from dial() on
	virtual void hang_up() = 0;                          // nothing of this stream is delivered afterwards
	[[nodiscard]] virtual bool is_congested() const = 0; // something waits to be sent
};

// What an Uplink delivers to.
class UplinkUser {
public:
	virtual ~UplinkUser() = default;
	virtual void received(v1::ControlMessage message) = 0;
	virtual void ended(const Status &status) = 0;
};

struct Vitals {
	std::uint64_t rules = 0, active_connections = 0;
	std::uint64_t denied_total = 0; // packets
};

struct SubscriberStatus {
	std::string address; // of the stream, or of the last attempt
	bool is_connected = false;
	std::optional<Instant> cut_off_since; // since then no newer policy would have come
	std::string last_error;               // of the stream; empty while it stands
	bool is_about_certificates = false;   // describes last_error
	v1::Report report;
};

// For one thread.
class Subscriber final : public UplinkUser {
public:
	static constexpr Duration dial_patience = std::chrono::seconds(10);
	// With a parent that is cut off itself, before another one is tried; an election is over long before.
	static constexpr Duration cut_off_patience = std::chrono::seconds(60);
	static constexpr Duration distrust_patience =
		std::chrono::seconds(10); // with one whose bundle was unsound
	static constexpr Duration save_retry = std::chrono::seconds(5);
	static constexpr std::size_t detail_limit_bytes = 1000; // of an error in a report

	struct Parts {
		v1::NodeFacts node;
		DialOptions dial;
		BundleKeeper keeper;
		Uplink &uplink;
		const Clock &clock;
		std::function<std::int64_t()> now_ms; // Unix time
		Enforce enforce;
		std::function<Vitals()> vitals;
		Distributor *relay = nullptr;
	};
	// Enforces what the cache holds; dials from the first tick on.
	explicit Subscriber(Parts parts);

	void received(v1::ControlMessage message) override;
	void ended(const Status &status) override;
	void tick(); // several times a second
	void reset_backoff()
	{
		order_.reset_backoff();
	}

	[[nodiscard]] const SubscriberStatus &status() const
	{
		return status_;
	}

private:
	void dial(Instant now);
	void welcomed(v1::Welcome welcome);
	void take(v1::SignedBundle wire);
	[[nodiscard]] Enforce metered();
	void speak(Instant now);
	void leave(const std::string &why);
	void save();
	void pass_on_bundle();
	void pass_on_welcome();
	const v1::Report &fresh_report();

	Parts parts_;
	DialOrder order_;
	DenialMeter denials_;
	SubscriberStatus status_;
	std::optional<DialOrder::Target> target_; // while there is a stream
	std::optional<v1::Welcome> welcome_;      // once that is accepted
	std::optional<Instant> distrusted_since_;
	std::uint32_t depth_ = 1;
	Instant dialled_, in_force_since_, heartbeat_due_, save_due_;
};

} // namespace neuwerk::distribution
