// Defines the node roles, the maximum number of voters, and the feature level of this release.
//
//   a role: bootstrap token that allows it ─► join request ─► certificate ─► record of the node
//
// store/records/records.h lists the keys of the records.
#pragma once

#include "store/records/records.h"
#include "store/state/state.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace neuwerk::cluster {

// The role in a certificate determines which services the node may use on the main listener.
enum class Role {
	voter,      // Raft and the Store, minting tokens
	data_plane, // Distribution and its own status
	relay,      // a data plane that serves others
};
// "voter", "data_plane", "relay": as in token files, join requests and certificates.
[[nodiscard]] std::string_view name_of(Role role);
[[nodiscard]] std::optional<Role> role_of(std::string_view name);

// More voters make every write wait for more disks. Seven voters tolerate three failures.
inline constexpr std::uint32_t voter_limit_count = 7;

// The highest version of log commands that this release understands. The cluster's level
// (`cluster/feature_level`) is the lowest among its members.
inline constexpr std::uint32_t feature_level = state::command_version;

namespace key = records::key;

} // namespace neuwerk::cluster
