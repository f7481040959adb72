// Keeps a data plane's state on disk, so that it can start without a control plane.
//
//   config.yaml, config.compiled   the parts of the active bundle
//   config.meta.json               its signed manifest
//   history/1 … history/3          the previous bundles, the newest first
//   signing_key, directives        as received from the node's parents
//   signing_key.previous           the key of the bundles from before a key change
//   key_changes                    see key_changes.h
//   trust, control_planes          see trust_list.h
//   fallback                       see confirm_timer.h
//   baseline                       see denial_meter.h
//
// The active bundle enters the history before its files are replaced, so a crash at any point leaves it or
// its successor. Cached data is not trusted: the caller verifies it like a bundle from the network.
#pragma once

#include "base/files.h"
#include "cluster/distribution/bundle.h"

#include <string>

namespace neuwerk::distribution {

class BundleCache {
public:
	static constexpr int history_count = 3;

	// `directory` and its history/ exist.
	BundleCache(Files &files, std::string directory) : files_(files), directory_(std::move(directory)) {}

	// `age`: 0 to history_count. Fails with not_found where there is none.
	[[nodiscard]] Result<v1::SignedBundle> load(int age) const;
	[[nodiscard]] std::string path_of(int age) const;
	// `before` is the last bundle that was completely loaded or saved, or null. The call may be repeated.
	[[nodiscard]] Result<> save(const Bundle &bundle, const Bundle *before, std::int64_t now_ms);

	[[nodiscard]] Result<std::string> signing_key() const; // empty: none is pinned
	[[nodiscard]] std::string previous_signing_key() const;
	[[nodiscard]] Result<> pin_signing_key(std::string_view key);
	[[nodiscard]] v1::Directives directives() const;
	[[nodiscard]] Result<> save_directives(const v1::Directives &directives);
	[[nodiscard]] std::string read_file(std::string_view name) const; // empty: missing or unreadable
	[[nodiscard]] Result<> write_file(std::string_view name, std::string_view content);

private:
	[[nodiscard]] Result<v1::SignedBundle> load_current() const;
	[[nodiscard]] Result<> add_to_history(const Bundle &bundle);
	[[nodiscard]] Result<> write_if_changed(const std::string &path, std::string_view content);

	Files &files_;
	std::string directory_;
};

} // namespace neuwerk::distribution
