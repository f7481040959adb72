// A copy of the enforced policy on disk: <state>/policy.json, replaced as a whole or not at all.
//
// A start enforces it before the records can be read. The order of a replacement:
//   1. stage    write policy.json.new, fsync          may fail (full disk): nothing changed
//   2. commit   rename over policy.json, fsync dir    the moment of truth; a crash before it keeps the old
//   one
// When 2 fails, the previous document is put back.
//
// <state>/policy.generation says which generation enforces the copy: XDP goes on counting denials under that
// number while no neuwerkd runs.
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

	// Steps 1 and 2. On an error the document that `load` gives is the one from before, or the message
	// says that it could not be put back.
	[[nodiscard]] Result<> replace(std::string_view document);

	// For a process without open records: every generation that it publishes enforces the copy.
	static constexpr std::uint32_t any_generation = 0;

	// `generation` enforces the copy.
	[[nodiscard]] Result<> mark(std::uint32_t generation, const PolicyOrigin &origin);

	// Returns whether the pinned generation may enforce a later policy. Only a mark rules that out.
	[[nodiscard]] bool may_be_older_than(std::uint32_t generation) const;

	// Where the copy comes from; nullopt: it may be another policy that `generation` enforces. Says it
	// once: new maps count their generations from 1 again.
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
