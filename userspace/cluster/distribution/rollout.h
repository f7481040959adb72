// Rolls out a revision in stages: the canaries, then each wave. The functions are pure. The leader uses them
// to evaluate a stage against the fleet's reports, and stores the result.
#pragma once

#include "cluster/distribution/fleet.h"
#include "cluster/distribution/offer.h"

#include <string>

namespace neuwerk::distribution {

inline constexpr int canary_limit_count = 256, wave_limit_count = 16;
// This many denials beyond the allowance count as noise, so a fleet that denied nothing may deny a few.
inline constexpr std::uint64_t denied_noise_count = 100, denied_query_noise_count = 20;
// A canary must allow so many packets or DNS queries under the revision.
inline constexpr std::uint64_t evidence_min_count = 10;

// Returns a plan with all defaults, and without canaries or waves.
[[nodiscard]] v1::RolloutPlan default_plan();
// Adds the last wave if it is missing. Fails with invalid_argument, also for an unsuitable canary.
[[nodiscard]] Result<v1::RolloutPlan> checked_plan(v1::RolloutPlan plan, const v1::Fleet &fleet);

// Stages count from 0; at stage_count() the roll-out is over.
[[nodiscard]] std::uint32_t stage_count(const v1::RolloutPlan &plan);
[[nodiscard]] Audience audience_of(const v1::RolloutPlan &plan, std::uint32_t stage);

struct StageVerdict {
	enum class Kind { wait, advance, go_back } kind;
	std::string why;
	bool is_blocked = false; // The soak is over, and only traffic or an operator ends the wait.
};
// `watched`: for how long the caller has seen this stage. No two clocks are compared.
[[nodiscard]] StageVerdict evaluate_stage(const v1::RolloutPlan &plan, std::uint32_t stage,
					  const v1::Release &release, const v1::Fleet &fleet,
					  Duration watched);

// The delivery state of the newest release on one node.
struct Delivery {
	enum class Kind { applied, pending, held, refused, stale, ahead } kind;
	std::string why; // empty: applied
};
[[nodiscard]] std::string_view name_of(Delivery::Kind kind);
[[nodiscard]] Delivery delivery_of(const v1::FleetNode &node, const v1::Release &release,
				   const Audience &audience);

} // namespace neuwerk::distribution
