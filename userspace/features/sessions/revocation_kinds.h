// Defines the topics of revocations, and how their events are merged.
#pragma once

#include "controller/modes/fabric/restrictions.h"

namespace neuwerk::daemon {

namespace topic {
inline constexpr std::string_view token = "token.revoked";     // The subject is the token's jti.
inline constexpr std::string_view user = "user.disabled";      // It revokes all earlier tokens of a sub.
inline constexpr std::string_view session = "session.revoked"; // The subject is the key in the session map.
} // namespace topic

// A revocation of this subject, in either topic, revokes the tokens that were created with those of
// `subject`. It also covers a token that is created at the same moment, or on a member that is cut off.
[[nodiscard]] inline std::string created_with(std::string_view subject)
{
	return "created-with:" + std::string(subject);
}

inline constexpr std::int64_t token_skew_s = 120; // exceeds the leeway of a token's expiry

inline constexpr RestrictionKind token_kind{.topic = topic::token};
inline constexpr RestrictionKind user_kind{.topic = topic::user, .grows_with_start = true};
inline constexpr RestrictionKind session_kind{.topic = topic::session, .is_short_lived = true};

} // namespace neuwerk::daemon
