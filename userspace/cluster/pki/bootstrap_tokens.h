// Reads the bootstrap-token file. Tokens authenticate joining nodes, and decrypt the cluster root key in
// disaster recovery. The file is reread on every use, and the Store holds none of it.
//
//   {"tokens": [{"kid": "2026-q3", "token": "hex:…" or "b64:…",
//                "valid_from": RFC 3339, "valid_until": RFC 3339,
//                "roles": ["voter", "data_plane", "relay"], "max_uses": 3}]}
//
// Only kid and token are required. The dates restrict joining only; a token decrypts regardless of them.
#pragma once

#include "base/files.h"
#include "base/result.h"
#include "cluster/pki/roles.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::cluster {

inline constexpr std::size_t token_file_limit_bytes = 1 << 20;
inline constexpr std::size_t token_limit_count = 256;
inline constexpr std::size_t kid_limit_bytes = 128;
// Below this a token can be guessed from one recorded join.
inline constexpr std::size_t token_advised_bytes = 16;

struct BootstrapToken {
	std::string kid;
	std::string secret;                         // raw bytes, at least one
	std::optional<std::int64_t> valid_from_ms;  // Unix time; nullopt: open
	std::optional<std::int64_t> valid_until_ms; // inclusive, as is valid_from_ms
	std::vector<Role> roles;                    // empty: any
	std::optional<std::uint64_t> max_uses;      // joins in all; nullopt: any number

	[[nodiscard]] bool is_valid_at(std::int64_t now_ms) const;
	[[nodiscard]] bool may_enrol(Role role) const;
};

struct BootstrapTokens {
	std::vector<BootstrapToken> tokens; // as in the file
	// Valid but suspicious content, for the log: unknown fields and short tokens.
	std::vector<std::string> warnings;

	[[nodiscard]] const BootstrapToken *find(std::string_view kid) const; // null: none

	// Valid now, latest valid_from (missing: 1970), then latest valid_until (missing: for ever), then
	// the larger kid. Before those, a token counts that is for `role` and for no voter besides.
	// Fails with not_found when none is valid.
	[[nodiscard]] Result<BootstrapToken> current(std::int64_t now_ms, Role role = Role::voter) const;
};

// Errors are invalid_argument and begin "bootstrap token: ".
[[nodiscard]] Result<BootstrapTokens> parse_bootstrap_tokens(std::string_view json);

// Fails with forbidden when group or others have any permission: the message has the mode and 0600.
[[nodiscard]] Result<BootstrapTokens> load_bootstrap_tokens(Files &files, const std::string &path);

} // namespace neuwerk::cluster
