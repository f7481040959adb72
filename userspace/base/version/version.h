// Identifies this build.
#pragma once

namespace neuwerk {

// The release, then the commit's time and hash: 0.1.0+20270102050000.g1a2b3c4d. A later commit sorts higher.
extern const char *const build_version;

} // namespace neuwerk
