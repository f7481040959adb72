// Describes both nodes of a pair for operators.
#pragma once

#include "base/clock.h"
#include "controller/component/metrics_page.h"
#include "features/takeover/takeover_status.h"

#include "neuwerk/v1/pair.pb.h"

#include <optional>

namespace neuwerk::daemon {

struct PairStatus {
	static constexpr std::uint64_t lag_warning_ms = 2000;

	v1::PairState own;
	std::optional<v1::PairState> peer; // while it is heard
	Duration peer_age{};               // since it was last heard
	v1::SharingStatus sharing;
	std::string fault; // why the last batch was not delivered
	bool has_recent_refusals = false;
	std::string missing_address;                    // a floating address that the active node lacks
	std::string missing_records;                    // what the standby waits for beside the flows
	bool hears_master = false;                      // VRRP from the peer
	std::string foreign_speaker;                    // the address of one that uses the pair's router id
	std::string peer_endpoint;                      // in the fabric
	std::string peer_setup;                         // the command that sets up a replacement of the peer
	std::optional<takeover::TakeoverStatus> routes; // with a route takeover

	[[nodiscard]] bool is_in_sync() const;
	[[nodiscard]] std::vector<std::string> differences() const;
	[[nodiscard]] std::vector<std::string> warnings() const;
	[[nodiscard]] std::string summary() const; // with the warnings
	[[nodiscard]] std::string json() const;
	void add_metrics(MetricsPage &page) const;
};

} // namespace neuwerk::daemon
