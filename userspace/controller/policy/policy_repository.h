// Declares the controller's interface to the stored policy revisions. policy_records.h implements it.
#pragma once

#include "api/handling/policy_control.h"
#include "base/result.h"
#include "policy/edit.h"
#include "store/state/state.h"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace neuwerk::daemon {

using api::PolicyRecord;

// Describes a revision that is rolled back unless it is confirmed in time.
struct Confirmation {
	std::uint64_t revision;
	std::uint64_t previous_revision; // the rollback target; 0: the policy from before the first write
	std::int64_t deadline_ms;        // Unix time

	bool operator==(const Confirmation &) const = default;
};

// A snapshot of the repository. A commit that is based on an outdated one fails with conflict.
struct PolicyState {
	PolicyRecord record; // revision 0: nothing was ever written
	std::optional<Confirmation> confirmation;
	std::uint64_t version_key = 0; // the store revisions of the two keys; 0: absent
	std::uint64_t confirmation_key = 0;
};

class PolicyRepository {
public:
	static constexpr std::uint64_t history_limit_count = 50;
	static constexpr std::uint64_t edit_limit_count = 1000; // on top of one document

	virtual ~PolicyRepository() = default;

	[[nodiscard]] virtual Result<PolicyState> read() const = 0;
	// Like read(), but omits the document unless it is first_document.
	[[nodiscard]] virtual Result<PolicyState> head() const = 0;
	// Returns the edits from revision `after` to `record`. They must all have the base of `record`.
	[[nodiscard]] virtual Result<std::vector<policy::RuleEdit>> edits(const PolicyRecord &record,
									  std::uint64_t after) const = 0;
	[[nodiscard]] virtual bool takes_edits() const = 0; // commit() may be given a delta
	// Whether all members and data planes read the newest version of the policy language.
	[[nodiscard]] virtual bool takes_newest_language() const = 0;
	// Newest first, without documents.
	[[nodiscard]] virtual Result<std::vector<PolicyRecord>> history() const = 0;
	// not_found: never written, or longer ago than history_limit_count revisions.
	[[nodiscard]] virtual Result<PolicyRecord> at(std::uint64_t revision) const = 0;

	// In one transaction, `next` becomes the policy and enters the history, and `confirmation` replaces
	// the pending one. Both are durable when the call returns.
	[[nodiscard]] virtual Result<> commit(const PolicyState &before, const PolicyRecord &next,
					      const std::optional<Confirmation> &confirmation) = 0;
	// Makes the state that read() returns survive a power loss.
	[[nodiscard]] virtual Result<> make_durable() = 0;
	// Removes the pending confirmation of `before`, and replaces its record with `confirmed`.
	[[nodiscard]] virtual Result<> confirm(const PolicyState &before, const PolicyRecord &confirmed,
					       const std::string &actor) = 0;
};

// The policy before the first write denies all traffic.
inline constexpr const char *first_document = R"({"default_policy":"deny","source_groups":[]})";
inline constexpr const char *nil_uuid = "00000000-0000-0000-0000-000000000000";

} // namespace neuwerk::daemon
