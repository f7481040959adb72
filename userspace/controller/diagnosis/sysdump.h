// The archive for support (spec/http-api §8): files, commands, answers and records of this node, secrets
// redacted.
//
// Databases are never copied: the records stand in summary/records.json, redacted.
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

struct SysdumpParts {
	std::string root = "";                // in front of every path that is read; tests have their own
	std::vector<std::string> directories; // whole trees: state, http-tls where it lies elsewhere
	std::string config_path;              // empty: it stays out
	const state::Store &store;
	std::int64_t now_ms; // Unix time
	std::string node_id;
	std::uint64_t finding_count;
	std::vector<SupportFile> answers; // from the components
	// What a member says of its cluster, summary/cluster.json; empty: this node stands alone.
	std::function<Result<std::string>()> cluster;
	std::function<CommandOutput(const std::vector<std::string> &words)> run;
};

// Bytes of a tar.gz. What cannot be read is named in summary/manifest.json and does not fail the dump.
[[nodiscard]] Result<std::string> sysdump(const SysdumpParts &parts);

} // namespace neuwerk::daemon
