// Identifies the versions of the document, and decides whether a downloaded one replaces the policy.
//
// A revision that was loaded from policy.url carries its version. All members therefore know which version
// the cluster has, also after a restart, and an edit stays until the document changes.
#pragma once

#include "api/handling/policy_control.h"

#include <span>

namespace neuwerk::policy_source {

inline constexpr const char *url_source = "url"; // PolicyRecord::source

struct Version {
	std::string address;         // SHA-256 of the URL without its query, in hex
	std::string digest;          // SHA-256 of the document, in hex
	std::int64_t modified_s = 0; // Last-Modified as Unix time; 0: unknown

	bool operator==(const Version &) const = default;
};

// Returns the value for PolicyWrite::request: "url/1 ADDRESS DIGEST MODIFIED UUID". The UUID keeps a return
// to an earlier version from counting as a repeated request.
[[nodiscard]] std::string request_of(const Version &version);
// Returns nullopt for a revision from elsewhere.
[[nodiscard]] std::optional<Version> version_of(const api::PolicyRecord &record);

enum class Decision : std::uint8_t {
	current,       // The cluster has loaded this version.
	apply,         // It is new.
	hold,          // It may come from an outdated cache. Apply it if the server keeps sending it.
	outdated,      // The cluster has replaced it with a later version.
	other_address, // The cluster has since loaded a document from another URL.
};

// `loaded` has the versions in the history, newest first. `was_current` is true if this node has found `seen`
// to be current and has downloaded nothing else since. The first rule that fits decides:
//
// 1. The newest loaded version has the same content: current.
// 2. Nothing was loaded: apply.
// 3. The newest loaded version has another address: apply, unless `was_current`.
// 4. Last-Modified is later than that of the newest loaded version: apply.
// 5. It is earlier, and the content was loaded before: outdated.
// 6. It is not earlier, and the content was never loaded: apply.
// 7. Otherwise hold, or outdated if `was_current`. Two members therefore never undo each other for ever.
[[nodiscard]] Decision decide(const Version &seen, std::span<const Version> loaded, bool was_current);

} // namespace neuwerk::policy_source
