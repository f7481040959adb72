// What a member's start settles before its records are opened: whose records count where it has some of its
// own and is told to join, and, while it waits for those of the cluster, whether anybody reaches it.
//
//   no seed is configured                        ─► it founds, or is a member: nothing to settle
//   it knows other members                       ─► it is one, or on its way back: the same
//   no records yet                               ─► it joins
//   records that nobody but neuwerkd made        ─► it joins; they are set aside
//   records of a person, it stood alone          ─► refused, until that person chooses (take_over.h)
//   records of a person, alone in its own cluster  ─► it goes on there and says so (seed_watch.h)
//
// It is let in first, and only then are records set aside: whoever is refused is what he was.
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
	struct Parts {
		Files &files;
		const Config &config; // with a cluster
		state::Options store;
		std::function<std::int64_t()> now_ms;                // Unix time
		std::function<bool(std::chrono::milliseconds)> wait; // as cluster::MemberOptions
		std::function<void(std::string_view)> on_waiting;    // ditto
		SeedLook look = cluster::look_at_listener;
	};
	explicit Joining(Parts parts);

	// Blocks while it joins in the place of what it was. The configuration to open the membership with.
	// invalid_argument: a person has to choose, or to correct it; otherwise as Member::start.
	[[nodiscard]] Result<ClusterConfig> settle();
	// The membership is open: a choice is used up.
	void finish();
	// Called again and again while the cluster's records are waited for; blocks for seconds now and then.
	void ask_whether_heard(Instant now);

private:
	static constexpr Duration first_question = std::chrono::milliseconds(1500);
	static constexpr Duration question_period = std::chrono::seconds(3);

	[[nodiscard]] Result<ClusterConfig> settle_alone(ClusterConfig cluster, const OwnCluster &own);
	[[nodiscard]] Result<ClusterConfig> settle_standalone(ClusterConfig cluster, const std::string &made);
	[[nodiscard]] Result<ClusterConfig> join_instead(ClusterConfig cluster);
	[[nodiscard]] cluster::MemberOptions options() const;

	const Parts parts_;
	std::optional<TakeOver> choice_;
	std::optional<Instant> question_due_;
};

// What the configuration says of a member; the rest is for the caller.
[[nodiscard]] cluster::MemberOptions member_options_of(const ClusterConfig &config);
// Where it is remembered that a person wants this node's own cluster, whatever seeds are configured.
[[nodiscard]] std::string stays_apart_path_of(const ClusterConfig &cluster);
// A person wants this node's own cluster: remembered, and the choice is used up.
[[nodiscard]] Result<> stay_apart(Files &files, const Config &config);
// Its seeds as DNS has them now, without this node itself; none where DNS does not answer. Blocks.
[[nodiscard]] std::vector<std::string> other_seeds_of(const ClusterConfig &cluster);

} // namespace neuwerk::daemon
