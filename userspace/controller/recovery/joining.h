// Decides, before a member opens its store, whether it keeps its own records or takes the cluster's. While
// the member waits for the cluster's records, this also checks that the cluster can reach it.
//
//   no seed is configured                      ─► it creates a cluster or is a member: nothing to decide
//   it knows other members                     ─► it is a member or is rejoining: nothing to decide
//   no records yet                             ─► it joins
//   only records that neuwerkd generated       ─► it joins, and the old store is renamed
//   user records on a standalone node          ─► the start fails until the operator chooses (take_over.h)
//   user records in a single-node cluster      ─► it stays there and reports the mismatch (seed_watch.h)
//
// The old store is renamed only after the cluster has admitted the node, so a refused node is unchanged.
#pragma once

#include "base/clock.h"
#include "base/files.h"
#include "cluster/raft/member.h"
#include "controller/config/config.h"
#include "controller/recovery/seed_watch.h"
#include "controller/recovery/take_over.h"

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::daemon {

class Joining {
public:
	struct Dependencies {
		Files &files;
		const Config &config; // with a cluster
		state::Options store;
		std::function<std::int64_t()> now_ms;                // Unix time
		std::function<bool(std::chrono::milliseconds)> wait; // as cluster::MemberOptions
		std::function<void(std::string_view)> on_waiting;    // ditto
		SeedProbe probe = cluster::look_at_listener;
	};
	explicit Joining(Dependencies deps);

	// Returns the configuration for opening the membership. It blocks during a join that replaces the
	// store. Fails with invalid_argument if the operator must choose or fix the configuration, and
	// otherwise as Member::start.
	[[nodiscard]] Result<ClusterConfig> settle();
	// Deletes the take-over choice. Call it once the membership is open.
	void finish();
	// Call it repeatedly while waiting for the cluster's records. Some calls block for seconds.
	void check_reachability(Instant now);

private:
	static constexpr Duration first_question = std::chrono::milliseconds(1500);
	static constexpr Duration question_period = std::chrono::seconds(3);

	[[nodiscard]] Result<ClusterConfig> settle_alone(ClusterConfig cluster, const OwnCluster &own);
	[[nodiscard]] Result<ClusterConfig> settle_standalone(ClusterConfig cluster, const std::string &made);
	[[nodiscard]] Result<ClusterConfig> join_instead(ClusterConfig cluster);
	[[nodiscard]] cluster::MemberOptions options() const;

	const Dependencies deps_;
	std::optional<TakeOver> choice_;
	std::optional<Instant> question_due_;
};

// Returns the options that come from the configuration. The caller sets the rest.
[[nodiscard]] cluster::MemberOptions member_options_of(const ClusterConfig &config);
// Returns the path of the marker that keeps this node in its own cluster, regardless of its seeds.
[[nodiscard]] std::string stays_apart_path_of(const ClusterConfig &cluster);
// Writes that marker, and deletes the take-over choice.
[[nodiscard]] Result<> stay_apart(Files &files, const Config &config);
// Resolves the seeds and omits this node. Returns none if DNS fails. It blocks.
[[nodiscard]] std::vector<std::string> other_seeds_of(const ClusterConfig &cluster);

} // namespace neuwerk::daemon
