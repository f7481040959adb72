// Activates policies: fills the inactive bank, swaps the banks, and retries after a failure.
#pragma once

#include "controller/policy/current_revision.h"
#include "controller/policy/packable_policy.h"
#include "controller/policy/policy_compiler.h"
#include "controller/policy/policy_deps.h"

namespace neuwerk::daemon {

// Describes a revision that is committed but not enforced yet.
struct Activation {
	std::uint64_t revision;
	std::int64_t since_ms; // Unix time
	std::uint32_t attempt_count;
	std::string last_error;
};

// A change of one rule, and the active tables with that change.
struct PreparedEdit {
	policy::RuleChange change;
	policy::Editor::Step step;
};

// Never writes to the repository, and never waits for a commit.
class PolicyActivator {
public:
	// `replay_edits` returns true if it has activated the current revision without compiling it.
	PolicyActivator(const PolicyDeps &deps, PolicyCompiler &compiler, CurrentRevision &current,
			std::function<bool()> replay_edits)
	    : deps_(deps), compiler_(compiler), current_(current), replay_edits_(std::move(replay_edits))
	{
	}

	// These change an input of the compiler, and recompile the active policy if it is affected.
	[[nodiscard]] Result<> configure(const Config &config, Facts facts); // before the first policy
	[[nodiscard]] Result<> surroundings_changed(Facts facts);
	[[nodiscard]] Result<> resolvers_changed(policy::Resolvers resolvers);
	[[nodiscard]] Result<> sets_changed();
	// Activates `effective`, the policy of the current revision, under a new policy section.
	[[nodiscard]] Result<> reconfigure(model::Policy effective, const PolicyConfig &config);

	// These activate the current revision.
	[[nodiscard]] Result<> activate();
	void activate_or_retry();
	void retry(); // if an activation is pending and due
	void follow_expiry();
	// Enforces the last confirmed revision if the current one is overdue and the cluster has not rolled
	// it back.
	void follow_confirmation();
	[[nodiscard]] bool has_fallen_back() const
	{
		return has_fallen_back_ && !is_current();
	}

	// Fills the inactive bank and swaps.
	[[nodiscard]] Result<> install(model::Policy effective, const policy::CompiledPolicy &compiled,
				       policy::Surroundings compiled_for, PolicyOrigin origin);

	// A write calls fill(), commits, and then calls finish_write() or swap_edit().
	struct FilledBank {
		std::uint32_t generation;
		std::uint64_t fill_count;
	};
	[[nodiscard]] Result<FilledBank> fill(const policy::CompiledPolicy &compiled,
					      policy::Surroundings compiled_for);
	void finish_write(FilledBank bank, PackablePolicy effective, const policy::CompiledPolicy &compiled,
			  const PolicyConfig &config, const PolicyOrigin &origin);
	// Returns false if the bank is stale or the swap fails. The active policy is unchanged then.
	[[nodiscard]] bool swap_edit(FilledBank bank, PreparedEdit prepared, PolicyOrigin origin);
	// Rises when the inactive bank is filled, and when its content becomes stale.
	[[nodiscard]] std::uint64_t fill_count() const
	{
		return fill_count_;
	}

	// Packs the active rules before a large successor is parsed.
	void make_room_for(std::string_view document);
	// Records that the cached policy is the current revision. Returns false if it must still be compiled.
	[[nodiscard]] bool attribute_to_current();
	// Call it when the number of the enforced revision has passed to another document.
	void forget_revision()
	{
		enforced_revision_ = 0;
	}
	void set_last_error(std::string what)
	{
		last_error_ = std::move(what);
	}

	// Whether the current revision is enforced.
	[[nodiscard]] bool is_current() const
	{
		return !pending_ && enforced_revision_ == current_.state.record.revision;
	}
	// Whether neither this revision nor a newer one is enforced.
	[[nodiscard]] bool is_pending(std::uint64_t revision) const
	{
		return enforced_revision_ < revision || (pending_ && pending_->revision == revision);
	}
	[[nodiscard]] const std::optional<PackablePolicy> &enforced() const
	{
		return enforced_;
	}
	[[nodiscard]] const std::optional<policy::Editor> &tables() const
	{
		return enforced_tables_;
	}
	[[nodiscard]] const std::vector<std::string> &converted_openings() const
	{
		return converted_openings_;
	}
	[[nodiscard]] std::uint64_t enforced_revision() const
	{
		return enforced_revision_;
	}
	[[nodiscard]] std::optional<std::int64_t> enforced_since_ms() const
	{
		return enforced_since_ms_;
	}
	[[nodiscard]] const std::optional<Activation> &pending() const
	{
		return pending_;
	}
	[[nodiscard]] const std::string &last_error() const
	{
		return last_error_;
	}

private:
	[[nodiscard]] bool is_overdue();
	[[nodiscard]] Result<> fall_back(const Confirmation &overdue);
	[[nodiscard]] Result<> publish(model::Policy effective, const PolicyConfig &config,
				       const Facts &facts, PolicyOrigin origin);
	[[nodiscard]] Result<> republish(const Facts &facts);
	[[nodiscard]] Result<> swap_policy(model::Policy effective, const policy::CompiledPolicy &compiled,
					   std::uint32_t generation, PolicyOrigin origin);
	[[nodiscard]] Result<> swap_banks(const model::Policy *effective,
					  const policy::CompiledPolicy &compiled, std::uint32_t generation,
					  PolicyOrigin origin);
	void schedule_retry(const Error &error);

	const PolicyDeps &deps_;
	PolicyCompiler &compiler_;
	CurrentRevision &current_;
	std::function<bool()> replay_edits_;
	policy::Surroundings filled_for_; // the compile context of the inactive bank
	std::uint64_t fill_count_ = 0;
	std::optional<PackablePolicy> enforced_;
	std::optional<policy::Editor> enforced_tables_;
	std::vector<std::string> converted_openings_; // of the enforced policy
	std::uint64_t enforced_revision_ = 0;
	std::optional<std::int64_t> enforced_since_ms_;
	std::optional<Activation> pending_;
	std::optional<Confirmation> timed_confirmation_;
	Instant confirmation_due_; // of that one; a clock that is set back does not delay it
	bool has_fallen_back_ = false;
	PolicyRetry activation_retry_, expiry_retry_;
	std::string last_error_; // see PolicyStatus
};

} // namespace neuwerk::daemon
