// Maps the policy's records (controller/policy/policy_records.h) to whole revisions, and back.
#pragma once

#include "controller/modes/leaderless/store/projection.h"

namespace neuwerk::leaderless {

// The policy that a node takes from policy.file at its first start. Every written revision follows it.
inline constexpr std::string_view first_policy_name = "policy/first";
// As revisions, first policies lose to every policy that a person has applied. That of a cluster beats that
// of a node that is merged into it.
inline constexpr std::int64_t merged_first_policy_ms = 1, cluster_first_policy_ms = 2;

[[nodiscard]] bool is_first_policy(const std::string &history_record);
[[nodiscard]] std::vector<Id> unacknowledged_conflicts(const Replica &replica);

// Returns the version for these parts. It carries the unacknowledged conflicts.
[[nodiscard]] Item revision_of(Content content, const Replica &replica, std::int64_t written_ms);
// Returns the version for a commit or a confirmation of the policy controller.
[[nodiscard]] Result<Item> revision_of_write(Operations operations, const state::Store &store,
					     const Replica &replica, std::int64_t now_ms);
// Returns the version for a record of the history, or nullopt if it has one already.
[[nodiscard]] Result<std::optional<Item>> revision_of_unversioned(const state::Record &record,
								  state::Store &store, const Replica &replica,
								  std::int64_t now_ms);

// Every member makes the same version of it.
[[nodiscard]] Item revision_of_first_policy(Version first, Content content);

void project_policy(const Replica &replica, Projection &projection);

} // namespace neuwerk::leaderless
