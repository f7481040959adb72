// Applies the fair shares and limits of dataplane.admission to the proxy's connections to servers.
#pragma once

#include "dataplane/admission/usage_report.h"

#include <deque>
#include <optional>
#include <set>

namespace neuwerk::proxy {

// What one connection uses.
struct Claim {
	dataplane::FlowOwner owner;
	std::uint64_t pool; // a fingerprint of the source address and the server's endpoint
	std::uint32_t pool_port_count;
	bool is_translated;
	std::uint16_t port = 0; // set by bind()
};

// For one thread.
class Quotas {
public:
	// A rate limit forgets a connection after this time.
	static constexpr std::uint64_t hold_ns = 1'000'000'000;
	static constexpr std::size_t hold_limit_count = 65536; // Beyond it, the oldest ends early.

	explicit Quotas(std::uint64_t seed) : open_(seed), recent_(seed) {}

	// Counts the connection, or returns the resource that refuses it.
	[[nodiscard]] std::optional<dataplane::Resource>
	take(const Claim &claim, const nw_admission_limits &limits, std::uint64_t now_ns);
	void release(const Claim &claim);

	// Remembers the source port of a taken claim until its release.
	void bind(Claim &claim, std::uint16_t port);
	[[nodiscard]] bool is_bound(std::uint64_t pool, std::uint16_t port) const
	{
		return bound_.contains({pool, port});
	}

	[[nodiscard]] const dataplane::FlowUsage &open() const
	{
		return open_;
	}

private:
	struct Hold {
		dataplane::FlowOwner owner;
		std::uint64_t until_ns;
	};
	void expire(std::uint64_t now_ns);

	// A token bucket ends with its owner's last entry, so `recent_` has the rates.
	dataplane::FlowUsage open_, recent_;
	dataplane::PortUsage ports_;
	std::set<std::pair<std::uint64_t, std::uint16_t>> bound_;
	std::uint64_t translated_count_ = 0;
	std::deque<Hold> holds_; // the entries of recent_
};

[[nodiscard]] bool has_room(const dataplane::Share &share, std::uint64_t used, std::uint64_t capacity,
			    const nw_admission_limits &limits);

} // namespace neuwerk::proxy
