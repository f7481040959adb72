// Builds the support archive from this node's files, command output, API responses and records.
//
// Secrets are redacted. Databases are never copied: summary/records.json has the redacted records.
#pragma once

#include "controller/component/component.h"
#include "controller/supervision/run_command.h"
#include "store/state/state.h"

#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

namespace neuwerk::daemon {

inline constexpr std::size_t dump_file_limit_bytes = 1 << 20; // a longer file is cut
inline constexpr std::size_t dump_file_limit_count = 2000;    // of one directory tree
inline constexpr std::size_t dump_limit_bytes = 128 << 20; // before compression; then only the manifest grows
inline constexpr std::size_t dump_interface_limit_count = 64;

struct SysdumpSources {
	std::string root = "";                // prefix of every path that is read, for tests
	std::vector<std::string> directories; // whole trees: state, and http-tls if it is elsewhere
	std::string config_path;              // empty: omitted
	const state::Store &store;
	std::int64_t now_ms; // Unix time
	std::string node_id;
	std::uint64_t finding_count;
	std::vector<SupportFile> answers; // from the components
	// The content of summary/cluster.json. It is empty on a standalone node.
	std::function<Result<std::string>()> cluster;
	std::function<CommandOutput(const std::vector<std::string> &words)> run;
};

// This is the only command of the archive that needs root.
[[nodiscard]] std::vector<std::string> journal_command();

// Returns a tar.gz file. An unreadable item is listed in summary/manifest.json and is no error.
[[nodiscard]] Result<std::string> sysdump(const SysdumpSources &sources);

} // namespace neuwerk::daemon
