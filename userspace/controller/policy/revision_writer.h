// Commits policy revisions, rollbacks and confirmations, and follows the commits of other nodes.
#pragma once

#include "controller/policy/policy_activator.h"
#include "controller/policy/prepared_policy.h"

namespace neuwerk::daemon {

using api::PolicyWritten;

inline constexpr const char *daemon_author = "neuwerkd"; // the author of automatic writes

// PolicyController documents the methods that it forwards.
class RevisionWriter {
public:
	static constexpr std::int64_t confirm_max_s = 86'400;

	RevisionWriter(const PolicyDeps &deps, const PolicyCompiler &compiler, CurrentRevision &current,
		       PolicyActivator &activator)
	    : deps_(deps), compiler_(compiler), current_(current), activator_(activator)
	{
	}

	// Runs `act`, unless a request with this idempotency key has already written a revision.
	[[nodiscard]] Result<PolicyWritten> once(const std::string &request,
						 const std::function<Result<PolicyWritten>()> &act);
	// Writes a whole document. On success, `config` becomes the policy section of this node.
	[[nodiscard]] Result<PolicyWritten> apply(const PolicyWrite &write, const PolicyConfig &config);
	[[nodiscard]] Result<PolicyWritten> roll_back(std::uint64_t revision, const std::string &author,
						      const std::string &message, const std::string &request);
	[[nodiscard]] Result<PolicyWritten> take_back(std::uint64_t revision, const std::string &author,
						      const std::string &message, const std::string &request);
	[[nodiscard]] Result<> confirm(const std::string &author, const std::string &request);
	[[nodiscard]] Result<> reset(const std::string &id, const std::string &author,
				     const std::string &request);
	// Restores the previous policy if this node leads and the confirmation deadline has passed.
	void roll_back_unconfirmed();

	void repository_changed();
	void catch_up();
	void retry_read(); // if the last read failed and the retry is due
	[[nodiscard]] const std::string &read_error() const
	{
		return read_error_;
	}

	// RuleEditor uses these steps of a write too.
	[[nodiscard]] Result<> check_preconditions(const PolicyWrite &write) const;
	[[nodiscard]] PolicyRecord successor(const PolicyWrite &write, std::string stored) const;
	[[nodiscard]] std::optional<Confirmation> requested_confirmation(const PolicyWrite &write) const;
	// Commits `next`. An error states whether the revision may have been stored.
	[[nodiscard]] Result<> store_for_client(const PolicyRecord &next,
						const std::optional<Confirmation> &confirmation);
	[[nodiscard]] PolicyWritten result_of(PolicyRecord record,
					      std::vector<std::string> warnings = {}) const;
	[[nodiscard]] PolicyWritten unchanged(std::vector<std::string> warnings = {}) const;

private:
	[[nodiscard]] std::vector<std::string> rollback_warnings() const;
	[[nodiscard]] Result<PolicyWritten> commit(PolicyRecord next, PreparedPolicy prepared,
						   const PolicyConfig &config,
						   const std::optional<Confirmation> &confirmation);
	[[nodiscard]] Result<> store(const PolicyRecord &next,
				     const std::optional<Confirmation> &confirmation);
	[[nodiscard]] bool is_stored(const PolicyRecord &record) const;
	[[nodiscard]] Result<PolicyRecord> record_at(std::uint64_t revision) const;
	[[nodiscard]] PolicyRecord restoring(const PolicyRecord &old, std::string author, std::string message,
					     std::string source) const;
	[[nodiscard]] Result<PolicyWritten> force_rollback(const PolicyRecord &next);
	[[nodiscard]] Result<PolicyWritten> go_back(std::uint64_t revision, const std::string &author,
						    const std::string &message, const std::string &request);
	// Returns what a request with this key has written within api::answer_memory_ms, if anything.
	[[nodiscard]] Result<std::optional<PolicyWritten>> done_before(const std::string &request) const;
	[[nodiscard]] Result<bool> confirmed_before(const std::string &request) const;
	[[nodiscard]] std::string remembered_since() const; // RFC 3339

	const PolicyDeps &deps_;
	const PolicyCompiler &compiler_;
	CurrentRevision &current_;
	PolicyActivator &activator_;
	const PolicyRecord *committing_ = nullptr; // the record whose commit store() is waiting for
	PolicyRetry confirmation_retry_, reading_retry_;
	std::string read_error_;
};

} // namespace neuwerk::daemon
