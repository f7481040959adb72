// Declares the API's interface to the policy. controller/policy/ implements it. Every call is safe from every
// thread and may block.
#pragma once

#include "base/result.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::api {

// Describes a revision that is stored as an edit of one rule in the previous revision.
struct PolicyDelta {
	std::uint64_t base = 0;              // the last revision whose document is stored; 0: this one's is
	std::uint64_t bytes = 0, values = 0; // policy::StoredSize of that document and all edits since
	std::string edit;                    // policy::RuleEdit as JSON; not in the history

	bool operator==(const PolicyDelta &) const = default;
};

struct PolicyRecord {
	std::uint64_t revision = 0; // 0: nothing was ever written
	std::string id;             // UUID; nil by default
	std::string created_at;     // RFC 3339
	std::optional<std::string> name;
	std::string mode = "enforce";        // disabled, audit or enforce; for the legacy policy routes
	std::string document;                // JSON, every optional key materialised, spelling kept
	std::string author, message, source; // source: admin-api, file, init, rollback, confirm-timeout
	std::string time;                    // RFC 3339, of this revision
	std::string request = {};            // PolicyWrite::request
	std::string confirm_request = {};    // the same for its confirmation
	std::string confirm_time = {};       // RFC 3339; empty: not confirmed, or no confirmation was needed
	std::string rollout = {};            // PolicyWrite::rollout
	PolicyDelta delta = {};
	std::string yaml = {}; // the document as it was written, in UTF-8; empty if that is not known
	// The version of the policy language in which it is stored. `document` is always in the newest.
	std::uint32_t language = 2;
	bool has_conversions = false; // `document` has keys that the converter wrote

	bool operator==(const PolicyRecord &) const = default;
};

struct RuleTarget {
	std::string group, rule;
	std::optional<std::string> before; // a rule of the group
	bool is_removed = false;
};

struct PolicyWrite {
	std::string_view document; // The caller owns the text, which can be very large.
	bool is_yaml = false;
	bool is_by_hand = false; // JSON from a person or a generator (policy::Writer); implied by YAML
	std::string author;
	std::string message;
	std::string source = "admin-api";
	std::optional<std::int64_t> confirm_s;          // 1 to 86400
	std::optional<std::uint64_t> expected_revision; // conflict if the current revision differs
	bool wait_required = false;
	// Identifies the client's request; see remembered_answers.h. A repetition within answer_memory_ms
	// gets the earlier result and writes nothing. Empty: the request has no id.
	std::string request = {};
	std::string rollout = {}; // JSON: the roll-out stages for data planes; empty: all at once
	std::optional<RuleTarget> target = {}; // `document` is this one rule; all else stays
	// Only the legacy policy routes set these.
	std::optional<std::string> name;
	std::string mode = "enforce";
	std::optional<std::string> default_group_mode; // a group without mode gets it
};

struct PolicyWritten {
	PolicyRecord record;             // may lack its document after an edit of one rule
	bool activation_pending = false; // committed, but not enforced within 2 s
	bool unchanged = false;          // the document was already current: no new revision
	std::uint32_t generation = 0;    // enforced, unless pending
	std::vector<std::string> warnings;
};

struct PolicyReview {
	std::vector<std::string> warnings;
	std::vector<std::string> not_enforceable; // what a write would refuse
};

class PolicyControl {
public:
	virtual ~PolicyControl() = default;

	[[nodiscard]] virtual Result<PolicyRecord> policy() = 0;
	[[nodiscard]] virtual Result<PolicyWritten> write_policy(const PolicyWrite &write) = 0;
	[[nodiscard]] virtual Result<PolicyReview> validate_policy(const std::string &document, bool is_yaml,
								   bool is_by_hand) = 0;
	[[nodiscard]] virtual Result<std::vector<PolicyRecord>>
	policy_history() = 0; // newest first, no documents
	[[nodiscard]] virtual Result<PolicyRecord> policy_at(std::uint64_t revision) = 0;
	[[nodiscard]] virtual Result<PolicyWritten>
	roll_back_policy(std::uint64_t revision, const std::string &author, const std::string &message,
			 const std::string &request) = 0; // PolicyWrite::request
	[[nodiscard]] virtual Result<> confirm_policy(const std::string &author,
						      const std::string &request) = 0;
	// Restores the default document and clears the name. Fails with not_found for another id.
	[[nodiscard]] virtual Result<> reset_policy(const std::string &id, const std::string &author,
						    const std::string &request) = 0;
	[[nodiscard]] virtual std::string policy_status() = 0; // JSON
	// The document with the defaults that a write would store in it.
	[[nodiscard]] virtual Result<std::string> with_defaults(std::string document)
	{
		return document;
	}
};

inline constexpr const char *ask_the_control_plane = "config changes must go through control plane";

// How long the answer to a write under an Idempotency-Key is remembered.
inline constexpr std::int64_t answer_memory_ms = 600'000;

// Evaluates packets and documents without changing anything. Each function returns the JSON body of its
// route. Safe from every thread.
class PolicyQueries {
public:
	virtual ~PolicyQueries() = default;

	[[nodiscard]] virtual Result<std::string> explain(const std::string &request) = 0;
	[[nodiscard]] virtual Result<std::string> diff_policies(const std::string &from,
								const std::string &to) = 0;
	[[nodiscard]] virtual Result<std::string> test_policy(const std::string &document) = 0;
};

} // namespace neuwerk::api
