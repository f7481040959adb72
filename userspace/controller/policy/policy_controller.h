// The only place where a document, a reload or a change of the surroundings becomes a published policy.
//
//   write ──► prepare (what can fail) ──► commit in the repository ──► flip ──► the copy on disk, soon
//   another node's commit ──► repository_changed ──► the same from the record, until it is enforced
//
// Not thread-safe: it lives on the control thread (event_loop.h), and what may wait for the records on a
// thread that takes its place (policy_writer.h). Until the commit every change is all or nothing; from then
// on the record stands, and what is enforced follows it, retried for as long as it takes.
#pragma once

#include "base/clock.h"
#include "controller/config/config.h"
#include "controller/policy/current_document.h"
#include "controller/policy/enforcer.h"
#include "controller/policy/generations.h"
#include "controller/policy/packable_policy.h"
#include "controller/policy/policy_file_cache.h"
#include "controller/policy/policy_repository.h"
#include "controller/host/data_port_state.h"
#include "policy/edit.h"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::daemon {

using api::PolicyReview;
using api::PolicyWrite;
using api::PolicyWritten;

// The record that stands is not enforced yet.
struct Activation {
	std::uint64_t revision;
	std::int64_t since_ms; // Unix time
	std::uint32_t attempt_count;
	std::string last_error;
};

// What policy status shows. Times are Unix time in milliseconds.
struct PolicyStatus {
	std::uint64_t revision = 0;
	std::uint32_t generation = 0;
	std::uint64_t enforced_revision = 0; // 0: no record, but the policy from before the first write
	std::optional<std::int64_t> enforced_since_ms;
	std::optional<Activation> pending;
	std::optional<Confirmation> confirmation;
	std::string last_error; // of the last activation, confirmation or copy that failed; empty: none
	std::string unread; // why the records cannot be read: they may say something newer; empty: they can
};

[[nodiscard]] std::string to_json(const PolicyStatus &status); // as the API shows it

class PolicyController {
public:
	static constexpr Duration first_retry = std::chrono::seconds(1); // doubles up to the longest
	static constexpr Duration longest_retry = std::chrono::seconds(60);
	static constexpr std::int64_t confirm_max_s = 86'400;
	static constexpr Duration edits_rest = std::chrono::seconds(10); // then the policy is compiled anew
	static constexpr std::uint64_t followed_edit_limit_count = 64;   // at once; beyond it the same

	struct Parts {
		Enforcer &enforcer;
		PolicyFileCache &copy;
		Files &files;
		Generations &generations;
		const Clock &clock;                   // for pauses between attempts
		std::function<std::int64_t()> now_ms; // Unix time, for records and deadlines
		// Whether it is for this node to write what nobody asked for; empty: the repository is its
		// own.
		std::function<bool()> leads = {};
		// Asks what may take long. Meanwhile everything below may be called that does not wait for
		// the records itself. Empty: nobody calls.
		std::function<Result<>(const std::function<Result<>()> &answer)> wait_for = {};
		// Enforcer::flip, together with the grants that the policy keeps. Empty: there are none.
		// No policy: it says the same about names as the one before.
		std::function<Result<>(const model::Policy *, const policy::Surroundings &,
				       std::uint32_t generation)>
			flip = {};
		// Does `work` on another thread, and later what that returns as a write is done. Empty: at
		// once.
		std::function<void(std::function<std::function<void()>()> work)> aside = {};
	};
	explicit PolicyController(Parts parts);

	// Connects the content of feeds and Kubernetes sources. Call it before start().
	struct SetHooks {
		// Runs before a policy is compiled for activation. It may wait for a moment, and returns
		// warnings.
		std::function<std::vector<std::string>(const model::Policy &)> prepare =
			[](const model::Policy &) { return std::vector<std::string>(); };
		std::function<Result<policy::SetBindings>(const model::Policy &)> bind =
			[](const model::Policy &) { return policy::SetBindings(); };
		// Runs after each swap. Null: the policy uses no sets.
		std::function<void(std::shared_ptr<const policy::Resolved>)> on_active = [](const auto &) {};
		// Fails with not_found while a policy from another node must wait for its lists.
		std::function<Result<>(const model::Policy &)> check_lists = [](const auto &) {
			return Result<>();
		};
	};
	void connect_sets(SetHooks hooks)
	{
		sets_ = std::move(hooks);
	}
	// Compiles the active policy again, with the current bindings.
	[[nodiscard]] Result<> sets_changed();

	// Configures the corridor and enforces the copy on disk, so that packets need not wait for the
	// records. No copy, or one that cannot be read: what is pinned stays in force.
	[[nodiscard]] Result<> start(const Config &config, Facts facts);

	// From here on the repository decides. A repository without a policy takes over the copy of an
	// earlier version, else policy.file; without both nothing is written and everything is denied.
	[[nodiscard]] Result<> open_repository(PolicyRepository &repository);

	// From here to reload(), and tick(): they wait for the records, and one of them runs at a time.
	//
	// Errors leave everything as it was, except unavailable, which says what is known. `request` is
	// PolicyWrite::request: what was done under that name is not done again.
	[[nodiscard]] Result<PolicyWritten> write(const PolicyWrite &write);
	[[nodiscard]] Result<PolicyWritten> roll_back(std::uint64_t revision, const std::string &author,
						      const std::string &message,
						      const std::string &request = {});
	[[nodiscard]] Result<> confirm(const std::string &author, const std::string &request = {});
	[[nodiscard]] Result<> reset(const std::string &id, const std::string &author,
				     const std::string &request = {});
	// Takes over the policy section of a freshly read configuration and writes policy.file, if there is
	// one. The other sections take effect with a restart.
	[[nodiscard]] Result<PolicyWritten> reload(const Config &fresh);

	[[nodiscard]] Result<PolicyReview> validate(std::string_view document, policy::Syntax syntax,
						    bool is_by_hand = false) const;

	// A compiled policy as it travels; empty: none.
	struct Tables {
		std::string format, bytes;
	};
	[[nodiscard]] std::string tables_format() const; // of those that mean the same here
	[[nodiscard]] Tables tables_of(std::uint64_t revision);
	// Of a data plane, which has no repository: all or nothing. Revision 0: the boot policy.
	[[nodiscard]] Result<> adopt(PolicyRecord record, const Tables &tables);
	// roll_back() to what stood before `revision`; conflict when that stands no longer.
	[[nodiscard]] Result<PolicyWritten> take_back(std::uint64_t revision, const std::string &author,
						      const std::string &message, const std::string &request);
	[[nodiscard]] std::optional<policy::CompiledPolicy> enforced_tables() const
	{
		return enforced_tables_ ? std::optional(enforced_tables_->compiled()) : std::nullopt;
	}
	[[nodiscard]] const PolicyRecord &standing() const
	{
		return state_.record;
	}
	[[nodiscard]] std::size_t rule_count() const; // in force

	// The repository may say something else than a moment ago: another node wrote it.
	void repository_changed();

	// Addresses or MTUs of the data ports changed.
	[[nodiscard]] Result<> surroundings_changed(Facts facts);
	// The addresses of the DNS proxy did; also before start().
	[[nodiscard]] Result<> resolvers_changed(policy::Resolvers resolvers);

	// Call both several times a second. retry() reads and enforces what could not be; tick() does that,
	// too, ends what was not confirmed and writes the copy.
	void retry();
	void tick();
	void finish_copy(); // at the end, when nothing else runs

	// What would be kept of a document. Fails as write() does for what is wrong with it.
	[[nodiscard]] Result<std::string> accept(const PolicyWrite &write) const;

	// What a document would compile to here; for comparisons.
	[[nodiscard]] Result<policy::CompiledPolicy> compile(const model::Policy &policy) const;

	[[nodiscard]] PolicyStatus status() const;
	// "admin-api by alice", the path of policy.file, or where the policy from before the first write came
	// from.
	[[nodiscard]] std::string policy_source() const;
	[[nodiscard]] bool policy_ready() const
	{
		return enforced_.has_value();
	}
	[[nodiscard]] const Facts &facts() const
	{
		return facts_;
	}
	[[nodiscard]] const Config &config() const
	{
		return config_;
	}

private:
	struct Prepared {
		model::Policy effective;
		policy::CompiledPolicy compiled;
		std::string stored;
		std::vector<std::string> warnings;
	};
	struct Retry {
		Duration pause = first_retry;
		Instant due{};
	};

	[[nodiscard]] policy::Terms terms(const PolicyWrite &write, const PolicyConfig &config) const;
	[[nodiscard]] Result<policy::CompiledPolicy>
	compile(const model::Policy &policy, const PolicyConfig &config, const Facts &facts) const;
	[[nodiscard]] policy::Surroundings surroundings(const PolicyConfig &config, const Facts &facts) const;
	[[nodiscard]] Result<Prepared> prepare(const PolicyWrite &write, const PolicyConfig &config) const;
	[[nodiscard]] Result<> check_standing(const PolicyWrite &write) const;
	[[nodiscard]] PolicyRecord successor(const PolicyWrite &write, std::string stored) const;
	[[nodiscard]] Result<PolicyWritten> apply(const PolicyWrite &write, const PolicyConfig &config);
	[[nodiscard]] Result<PolicyWritten> commit(PolicyRecord next, Prepared prepared,
						   const PolicyConfig &config,
						   const std::optional<Confirmation> &confirmation);
	[[nodiscard]] Result<> renew(const model::Policy &effective, const PolicyConfig &config);
	[[nodiscard]] Result<> record(const PolicyRecord &next,
				      const std::optional<Confirmation> &confirmation);
	[[nodiscard]] Result<> record_asked(const PolicyRecord &next,
					    const std::optional<Confirmation> &confirmation);
	[[nodiscard]] PolicyRecord returning(const PolicyRecord &old, std::string author, std::string message,
					     std::string source) const;
	[[nodiscard]] std::optional<Confirmation> asked_confirmation(const PolicyWrite &write) const;
	[[nodiscard]] Result<PolicyRecord> record_at(std::uint64_t revision) const;
	[[nodiscard]] Result<PolicyWritten> write_back(const PolicyRecord &next);

	// policy_controller_edit.cpp
	struct PreparedEdit;
	[[nodiscard]] Result<PolicyWritten> edit(const PolicyWrite &write, const api::RuleTarget &target);
	[[nodiscard]] Result<PolicyWritten> edit_document(const PolicyWrite &write,
							  const policy::RuleEdit &edit);
	[[nodiscard]] Result<PolicyWritten> commit_edit(const PolicyWrite &write, api::PolicyDelta delta,
							PreparedEdit prepared);
	[[nodiscard]] std::optional<api::PolicyDelta> delta_of(const policy::RuleEdit &edit);
	[[nodiscard]] Result<PreparedEdit> prepare_edit(const policy::RuleEdit &edit) const;
	[[nodiscard]] Result<> put_in_force(PreparedEdit prepared, std::uint32_t generation,
					    PolicyOrigin origin);
	[[nodiscard]] bool follow_edits();
	void compile_anew();
	[[nodiscard]] bool is_in_force() const // the record that stands
	{
		return !pending_ && enforced_revision_ == state_.record.revision;
	}
	void aside(std::function<std::function<void()>()> work) const
	{
		parts_.aside ? parts_.aside(std::move(work)) : work()();
	}

	[[nodiscard]] Result<> switch_to(const model::Policy *effective,
					 const policy::CompiledPolicy &compiled, std::uint32_t generation,
					 PolicyOrigin origin);
	[[nodiscard]] policy::Budget budget() const;
	void make_room_for(std::string_view document);
	[[nodiscard]] Result<> publish(model::Policy effective, const PolicyConfig &config,
				       const Facts &facts, PolicyOrigin origin);
	[[nodiscard]] Result<> put_in_force(model::Policy effective, const policy::CompiledPolicy &compiled,
					    std::uint32_t generation, PolicyOrigin origin);
	[[nodiscard]] Result<> fill(const policy::CompiledPolicy &compiled, std::uint32_t generation,
				    policy::Surroundings compiled_for);
	void flip(model::Policy effective, const policy::CompiledPolicy &compiled, std::uint32_t generation,
		  PolicyOrigin origin);
	[[nodiscard]] Result<> activate();
	void enforce(); // activate(), now or later
	void wait_for_activation(const Error &error);
	// Neither this revision is enforced nor a newer one.
	[[nodiscard]] bool is_pending(std::uint64_t revision) const
	{
		return enforced_revision_ < revision || (pending_ && pending_->revision == revision);
	}
	[[nodiscard]] Result<> wait_for(const std::function<Result<>()> &answer) const
	{
		return parts_.wait_for ? parts_.wait_for(answer) : answer();
	}
	[[nodiscard]] bool leads() const
	{
		return !parts_.leads || parts_.leads();
	}
	void catch_up();
	// Acts, unless a request of that name has done it.
	[[nodiscard]] Result<PolicyWritten> once(const std::string &request,
						 const std::function<Result<PolicyWritten>()> &act);
	[[nodiscard]] Result<PolicyWritten> go_back(std::uint64_t revision, const std::string &author,
						    const std::string &message, const std::string &request);
	// What a request of that name has done within api::answer_memory_ms; nullopt: nothing yet.
	[[nodiscard]] Result<std::optional<PolicyWritten>> done_before(const std::string &request) const;
	[[nodiscard]] Result<bool> confirmed_before(const std::string &request) const;
	[[nodiscard]] std::string remembered_since() const; // RFC 3339
	[[nodiscard]] bool is_recorded(const PolicyRecord &record) const;
	[[nodiscard]] Result<PolicyWritten> awaited(PolicyWritten written, bool is_required) const;
	void end_unconfirmed();
	[[nodiscard]] bool is_copy_due() const;
	[[nodiscard]] std::function<Result<>()> copying() const;
	void write_copy();
	void note_copy(std::uint32_t generation, const Result<> &written);
	[[nodiscard]] Result<> take_over();
	[[nodiscard]] PolicyOrigin origin() const // of the record that stands
	{
		return {state_.record.revision, state_.record.id};
	}
	void pause(Retry &retry);
	void follow_expiry();

	Parts parts_;
	SetHooks sets_;
	Config config_;
	Facts facts_;
	policy::Resolvers resolvers_;
	policy::Surroundings filled_for_;        // those of the inactive half
	PolicyRepository *repository_ = nullptr; // until open_repository
	PolicyState state_; // what the repository says; a large document is loaded on demand
	CurrentDocument document_{state_.record, repository_};
	const PolicyRecord *committing_ = nullptr; // what record() waits for
	std::uint64_t fill_count_ = 0; // of the inactive half, and of what makes its content useless
	std::optional<PackablePolicy> enforced_;
	std::optional<policy::Editor> enforced_tables_;
	Instant compile_due_{};
	bool is_compiling_ = false, is_copying_ = false; // aside
	std::string enforced_copy_;                      // SHA-256 of what start() enforced; empty: none
	std::uint64_t enforced_revision_ = 0;
	std::optional<std::int64_t> enforced_since_ms_;
	std::optional<Activation> pending_;
	std::uint32_t copied_generation_ = 0; // that the copy on disk is of
	Retry activation_retry_, confirmation_retry_, copy_retry_, reading_retry_, expiry_retry_;
	std::string last_error_, unread_;
};

} // namespace neuwerk::daemon
