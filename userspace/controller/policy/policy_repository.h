// Where revisions of the policy are kept, as the control loop sees it; the Store is behind policy_records.h.
#pragma once

#include "api/handling/policy_control.h"
#include "base/result.h"
#include "policy/edit.h"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace neuwerk::daemon {

using api::PolicyRecord;

// A revision that goes away again unless somebody confirms it.
struct Confirmation {
	std::uint64_t revision;
	std::uint64_t previous_revision; // that returns; 0: the policy from before the first write
	std::int64_t deadline_ms;        // Unix time

	bool operator==(const Confirmation &) const = default;
};

// What the records say at one moment. A change is committed against it, or refused with conflict.
struct PolicyState {
	PolicyRecord record; // revision 0: nothing was ever written
	std::optional<Confirmation> confirmation;
	std::uint64_t version_key = 0; // revisions of the keys behind them, 0: absent
	std::uint64_t confirmation_key = 0;
};

class PolicyRepository {
public:
	static constexpr std::uint64_t history_limit_count = 50;
	static constexpr std::uint64_t edit_limit_count = 1000; // on top of one document

	virtual ~PolicyRepository() = default;

	[[nodiscard]] virtual Result<PolicyState> read() const = 0;
	// The same, but without a document that would have to be read: all but the first one.
	[[nodiscard]] virtual Result<PolicyState> head() const = 0;
	// Those that lead from revision `after` to this one, all of its base.
	[[nodiscard]] virtual Result<std::vector<policy::RuleEdit>> edits(const PolicyRecord &record,
									  std::uint64_t after) const = 0;
	[[nodiscard]] virtual bool takes_edits() const = 0; // commit() may be given a delta
	// Whether every member understands hosts, dns_order, lists of protocols and PolicyRecord::yaml.
	[[nodiscard]] virtual bool takes_hosts() const = 0;
	[[nodiscard]] virtual bool takes_sets() const = 0;
	[[nodiscard]] virtual bool takes_gateway() const = 0;
	// Newest first, without documents.
	[[nodiscard]] virtual Result<std::vector<PolicyRecord>> history() const = 0;
	// not_found: never written, or longer ago than history_limit_count revisions.
	[[nodiscard]] virtual Result<PolicyRecord> at(std::uint64_t revision) const = 0;

	// One transaction: `next` becomes the policy and enters the history, `confirmation` replaces what was
	// asked for before. When it returns, both survive power loss.
	[[nodiscard]] virtual Result<> commit(const PolicyState &before, const PolicyRecord &next,
					      const std::optional<Confirmation> &confirmation) = 0;
	// What read() says now survives power loss from here on.
	[[nodiscard]] virtual Result<> make_durable() = 0;
	// The confirmation of `before` is not needed any more; `confirmed` is its record from here on.
	[[nodiscard]] virtual Result<> confirm(const PolicyState &before, const PolicyRecord &confirmed,
					       const std::string &actor) = 0;
};

// {"default_policy":"deny","source_groups":[]}: the policy before the first write (spec/http-api §5.3).
inline constexpr const char *first_document = R"({"default_policy":"deny","source_groups":[]})";
inline constexpr const char *nil_uuid = "00000000-0000-0000-0000-000000000000";

} // namespace neuwerk::daemon
