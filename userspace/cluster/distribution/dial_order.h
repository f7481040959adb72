// Decides which parent a data plane dials next, and when. A round tries every parent in rendezvous order
// without a pause. Rounds are separated by exponential backoff with full jitter.
#pragma once

#include "base/clock.h"

#include <cstdint>
#include <functional>
#include <optional>
#include <random>
#include <string>
#include <vector>

namespace neuwerk::distribution {

// The priority and weight of an SRV record (RFC 2782).
struct ServiceRank {
	std::uint16_t priority = 0, weight = 1;
};
using RankOf = std::function<ServiceRank(const std::string &address)>;

// Highest random weight: nodes spread evenly, and only those of a lost address move.
// Lower priorities come first. Within a priority, nodes spread in proportion to the weights.
[[nodiscard]] std::vector<std::string> in_rendezvous_order(std::vector<std::string> addresses,
							   const std::string &node_id, const RankOf &rank_of);

struct DialOptions {
	std::function<std::vector<std::string>()> parents; // called for each round: DNS may have changed
	std::vector<std::string> neighbours = {};
	Duration retry_interval = std::chrono::seconds(5);
	std::uint32_t seed = 1;
	RankOf rank_of = [](const std::string &) { return ServiceRank(); };
};

class DialOrder {
public:
	static constexpr Duration longest_pause = std::chrono::seconds(60);
	static constexpr int longest_pause_intervals = 12; // a second cap, in multiples of retry_interval
	static constexpr Duration stable_stream = std::chrono::seconds(60); // then the backoff is reset
	static constexpr Duration failover_spread = std::chrono::milliseconds(1500); // to another parent

	struct Target {
		std::string address;
		bool is_neighbour = false;
	};

	DialOrder(std::string node_id, DialOptions options);

	// Call this while there is no stream. Returns nullopt if no attempt is due. Only a node without a
	// bundle dials neighbours.
	[[nodiscard]] std::optional<Target> next(Instant now, bool has_bundle);
	void failed(Instant now);
	void lost(const std::string &address, Duration lasted, Instant now);
	// After lost(): that parent answers but is unusable, so its priority must not bring the node back.
	void pass_over()
	{
		is_passing_over_ = true;
	}
	void reset_backoff(); // the cause of the failures may be gone: the next attempt is due
	[[nodiscard]] bool has_choice() const
	{
		return parent_count_ > 1;
	}

private:
	void begin_round(bool has_bundle);
	void pause(Instant now, Duration at_most);

	std::string node_id_;
	DialOptions options_;
	std::minstd_rand random_;
	std::vector<Target> round_; // the remaining targets
	std::size_t parent_count_ = 0;
	std::string lost_; // the next round starts after this address
	bool is_passing_over_ = false;
	Duration ceiling_;
	Instant due_ = Instant::min();
};

} // namespace neuwerk::distribution
