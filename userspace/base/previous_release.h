// Recognises the peers that are too old to run beside this release.
#pragma once

#include "base/text.h"

#include <cstdint>

namespace neuwerk {

inline constexpr std::string_view previous_release = "0.1.0+20270104193011.ga7187f3e";
inline constexpr std::uint32_t previous_release_level = 10; // its feature level

// A build from a source archive has no commit time in its version, so it passes.
[[nodiscard]] inline bool precedes_previous_release(std::string_view version)
{
	return version.starts_with("0.1.0+") &&
	       version < previous_release.substr(0, previous_release.rfind('.'));
}

[[nodiscard]] inline std::string too_old_message(std::string_view peer)
{
	return text(peer, " is too old: upgrade all nodes to ", previous_release, " first");
}

} // namespace neuwerk
