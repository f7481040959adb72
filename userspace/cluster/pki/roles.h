// What members agree on before anything else: which roles there are, how many may vote, and which commands of
// the log a release understands.
//
//   a role: bootstrap token that allows it ─► join request ─► certificate ─► record of the node
//
// Specification: spec/cluster.md §2.2 to §2.5, §3.3, §3.4.4. Where records lie in the Store is said in
// store/records/records.h.
#pragma once

#include "store/records/records.h"
#include "store/state/state.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace neuwerk::cluster {

// What a certificate allows on the main listener (§3.3 "Authorisation").
enum class Role {
	voter,      // Raft and the Store, minting tokens
	data_plane, // Distribution and its own status
	relay,      // a data plane that serves others
};
// "voter", "data_plane", "relay": as in token files, join requests and certificates.
[[nodiscard]] std::string_view name_of(Role role);
[[nodiscard]] std::optional<Role> role_of(std::string_view name);

// Each voter more makes every write wait for more disks; seven bear three losses.
inline constexpr std::uint32_t voter_limit_count = 7;

// What a process of this version understands of the commands in the log; the cluster's own level
// (`cluster/feature_level`) is the lowest of its members.
inline constexpr std::uint32_t feature_level = state::command_version;

namespace key = records::key;

} // namespace neuwerk::cluster
