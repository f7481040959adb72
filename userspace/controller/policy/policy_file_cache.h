// Caches the enforced policy in <state>/policy.json, which a start enforces before it can read the store.
//
// A replacement is atomic:
//   1. Write and fsync policy.json.new. A failure, such as a full disk, changes nothing.
//   2. Rename it to policy.json and fsync the directory. A crash before this keeps the old document.
// If step 2 fails, the previous document is restored.
//
// <state>/policy.generation marks the generation that enforces the cached policy. XDP keeps counting denials
// under that number while neuwerkd is stopped.
#pragma once

#include "base/files.h"
#include "controller/policy/generations.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace neuwerk::daemon {

class PolicyFileCache {
public:
	PolicyFileCache(Files &files, std::string directory);

	// nullopt: no policy was ever applied here.
	[[nodiscard]] Result<std::optional<std::string>> load();

	// After an error, load() returns the previous document, unless the message says that restoring it
	// failed.
	[[nodiscard]] Result<> replace(std::string_view document);

	// For a process without open records: every generation that it publishes enforces the copy.
	static constexpr std::uint32_t any_generation = 0;

	// Records that `generation` enforces the cached policy.
	[[nodiscard]] Result<> mark(std::uint32_t generation, const PolicyOrigin &origin);

	// Returns whether the pinned generation may enforce a later policy. Only a mark rules that out.
	[[nodiscard]] bool may_be_older_than(std::uint32_t generation) const;

	// Returns the origin of the cached policy, or nullopt if `generation` may enforce another one.
	// Removes the mark, because new maps count their generations from 1 again.
	[[nodiscard]] std::optional<PolicyOrigin> take_mark(std::uint32_t generation);

	[[nodiscard]] const std::string &path() const
	{
		return path_;
	}

private:
	[[nodiscard]] Result<> write(const std::string &path, std::string_view content);
	[[nodiscard]] Result<> restore(const std::optional<std::string> &document);

	Files &files_;
	std::string directory_;
	std::string path_;
	std::string mark_path_;
};

} // namespace neuwerk::daemon
