// Defines one immutable version of a record, and the rules by which concurrent versions converge.
#pragma once

#include "base/result.h"

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace neuwerk::leaderless {

using Id = std::uint64_t;

// A member holds a version whose timestamp is further ahead of its clock.
inline constexpr std::int64_t clock_lead_limit_ms = 60'000;
// All versions of this name are revisions of the policy. See history.h.
inline constexpr std::string_view policy_name = "policy";

// The numbers are stored and sent.
enum class Kind : std::uint8_t {
	provisional = 0, // A node generated it, and has not compared it with another member's yet.
	initial = 1,     // The same after the comparison. Every write replaces both.
	expired = 2,     // neuwerkd removed a record that had no effect any more. A concurrent write wins.
	value = 3,
	revoked = 4, // No value replaces it.
	deleted = 5,
};

struct Revision {
	Id id = 0;                // A confirmation is a new version of the same revision.
	std::uint64_t number = 0; // at the node that wrote it
	std::uint64_t document_hash = 0;
	Id fallback = 0;                // the revision that returns unless this one is confirmed
	std::vector<Id> conflicts = {}; // losing revisions that were unacknowledged at the time
	bool is_confirmed = false;
	bool is_automatic = false; // the rollback after a missed confirmation
};

struct Version {
	Id id = 0;
	std::string name;
	Kind kind = Kind::value;
	std::int64_t stamp_ms = 0; // hybrid clock; orders concurrent versions
	// An edit inherits both. A value counts only if it was created after every known deletion.
	std::int64_t created_ms = 0, deleted_ms = 0;
	Id writer = 0; // random for each process, so that clones and restored disks are new writers
	std::uint64_t counter = 0;
	std::map<Id, std::uint64_t> seen = {}; // version vector: the highest counter of each writer
	Revision revision = {};

	[[nodiscard]] bool follows(const Version &other) const;
	[[nodiscard]] bool is_default() const
	{
		return kind <= Kind::initial;
	}
	// Restrictions apply whatever their timestamp is.
	[[nodiscard]] bool is_in_future(std::int64_t now_ms) const
	{
		return kind == Kind::value && stamp_ms > now_ms + clock_lead_limit_ms;
	}
};
using Versions = std::vector<Version>;

// The records that a version contains, by key.
using Content = std::map<std::string, std::string>;

struct Item {
	Version version;
	Content content;
};

// Orders concurrent versions. Among defaults the oldest wins, otherwise the latest.
[[nodiscard]] bool outranks(const Version &a, const Version &b);
// Returns the version that counts among those of one name, or nullptr if the record does not exist.
[[nodiscard]] const Version *winner_of(const Versions &versions);
// Removes the versions of one name that can never count again.
void remove_obsolete(Versions &versions, std::int64_t now_ms);
// Makes `next` follow all `current` versions. A `stamp_ms` of 0 becomes the time of the hybrid clock.
void make_successor(Version &next, const Versions &current, std::int64_t now_ms);

[[nodiscard]] std::string encode(const Version &version);
[[nodiscard]] Result<Version> decode_version(const std::string &bytes);
[[nodiscard]] std::uint64_t hash_of(std::string_view bytes); // the same on every platform

} // namespace neuwerk::leaderless
