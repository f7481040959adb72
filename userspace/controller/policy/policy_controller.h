// Owns and connects the classes that turn a document or a host change into an enforced policy.
//
//   RuleEditor ──► RevisionWriter ──► PolicyActivator ◄── PolicyCacheSync
//
//   write ──► prepare (may fail) ──► commit in the repository ──► swap ──► update the cache on a later tick
//   another node's commit ──► repository_changed ──► compile and swap
//
// None of them is thread-safe. They run on the control thread (event_loop.h), except that calls which wait
// for the repository run on the writer thread (policy_writer.h). A failure before the commit changes nothing.
// After the commit, activation is retried until it succeeds.
#pragma once

#include "controller/policy/policy_cache_sync.h"
#include "controller/policy/rule_editor.h"

namespace neuwerk::daemon {

// The content of `policy status`. Times are Unix time in milliseconds.
struct PolicyStatus {
	std::uint64_t revision = 0;
	std::uint32_t generation = 0;
	std::uint64_t enforced_revision = 0; // 0: the policy from before the first write
	std::optional<std::int64_t> enforced_since_ms;
	std::optional<Activation> pending;
	std::optional<Confirmation> confirmation;
	std::string last_error; // of the last failed activation, automatic rollback or cache write
	std::string unread;     // the error if the store cannot be read; a newer revision may exist then
};

[[nodiscard]] std::string to_json(const PolicyStatus &status); // as the API shows it

class PolicyController {
public:
	static constexpr Duration first_retry = PolicyRetry::first_delay;
	static constexpr Duration longest_retry = PolicyRetry::longest_delay;
	static constexpr std::int64_t confirm_max_s = RevisionWriter::confirm_max_s;

	explicit PolicyController(PolicyDeps deps) : deps_(std::move(deps)) {}

	// Call it before start().
	void connect_sets(SetHooks hooks)
	{
		compiler_.sets = std::move(hooks);
	}
	// Configures the datapath and enforces the cached policy, so that packets need not wait for the
	// store.
	[[nodiscard]] Result<> start(const Config &config, Facts facts);
	// Makes the repository authoritative. An empty one imports the cache of an earlier version, or else
	// policy.file. If neither exists, nothing is written and all traffic is denied.
	[[nodiscard]] Result<> open_repository(PolicyRepository &repository);

	// The methods from here to tick() wait for the repository, and only one of them may run at a time.
	// An error means that nothing has changed, except for `unavailable`, whose message states what is
	// known. `request` is an idempotency key, like PolicyWrite::request.
	[[nodiscard]] Result<PolicyWritten> write(const PolicyWrite &write);
	[[nodiscard]] Result<PolicyWritten> roll_back(std::uint64_t revision, const std::string &author,
						      const std::string &message,
						      const std::string &request = {})
	{
		return writer_.roll_back(revision, author, message, request);
	}
	// Rolls back to the policy before `revision`. Fails with conflict unless `revision` is current.
	[[nodiscard]] Result<PolicyWritten> take_back(std::uint64_t revision, const std::string &author,
						      const std::string &message, const std::string &request)
	{
		return writer_.take_back(revision, author, message, request);
	}
	[[nodiscard]] Result<> confirm(const std::string &author, const std::string &request = {})
	{
		return writer_.confirm(author, request);
	}
	[[nodiscard]] Result<> reset(const std::string &id, const std::string &author,
				     const std::string &request = {})
	{
		return writer_.reset(id, author, request);
	}
	// Gets the new policy section and the content of its file. Returns true if the current revision
	// stays.
	using KeepsRevision = std::function<bool(const PolicyConfig &, const std::string &file)>;
	// Applies the policy section of `fresh`, and its policy.file if set. Other sections need a restart.
	[[nodiscard]] Result<PolicyWritten> reload(const Config &fresh, const KeepsRevision &keeps = {});
	// Calls retry(), rolls back an unconfirmed revision, updates the cache and recompiles patched tables.
	void tick();
	[[nodiscard]] bool needs_tick() const; // false: tick() would do no more than retry()

	// Repeats a failed read or activation. Call it and tick() several times a second.
	void retry();
	// Recompiles the active policy if a rule has expired. retry() does this too.
	void follow_expiry()
	{
		activator_.follow_expiry();
	}
	// Call it at shutdown, when nothing else runs.
	void finish_copy()
	{
		cache_.finish();
	}
	// Call it when another node may have written to the repository.
	void repository_changed()
	{
		writer_.repository_changed();
	}
	// Call it when the addresses or MTUs of the data ports have changed.
	[[nodiscard]] Result<> surroundings_changed(Facts facts)
	{
		return activator_.surroundings_changed(std::move(facts));
	}
	// Call it when the addresses of the DNS proxy have changed, also before start().
	[[nodiscard]] Result<> resolvers_changed(policy::Resolvers resolvers)
	{
		return activator_.resolvers_changed(std::move(resolvers));
	}
	// Recompiles the active policy with the current bindings.
	[[nodiscard]] Result<> sets_changed()
	{
		return activator_.sets_changed();
	}

	[[nodiscard]] Result<PolicyReview> validate(std::string_view document, policy::Syntax syntax,
						    bool is_by_hand = false) const
	{
		return review_policy(compiler_, current_, document, syntax, is_by_hand);
	}
	// Returns the document that write() would store, or the error that write() would find in it.
	[[nodiscard]] Result<std::string> accept(const PolicyWrite &write) const;
	// Compiles a policy for this node without activating it.
	[[nodiscard]] Result<policy::CompiledPolicy> compile(const model::Policy &policy) const
	{
		return compiler_.compile(policy);
	}

	// A compiled policy that a control plane sends to its data planes. It may be empty.
	struct Tables {
		std::string format, bytes;
	};
	[[nodiscard]] std::string tables_format() const; // the format that this node can import
	[[nodiscard]] Tables tables_of(std::uint64_t revision);
	// Atomically activates a record on a data plane, which has no repository. Revision 0 is the boot
	// policy.
	[[nodiscard]] Result<> adopt(PolicyRecord record, const Tables &tables);

	[[nodiscard]] PolicyStatus status() const;
	// Returns "admin-api by alice", the path of policy.file, or the origin of the initial policy.
	[[nodiscard]] std::string policy_source() const;
	// Returns the record of the current revision.
	[[nodiscard]] const PolicyRecord &current_record() const
	{
		return current_.state.record;
	}
	[[nodiscard]] std::optional<policy::CompiledPolicy> enforced_tables() const
	{
		return activator_.tables() ? std::optional(activator_.tables()->compiled()) : std::nullopt;
	}
	// Describes the traffic that the enforced policy allows only because of converted keys.
	[[nodiscard]] const std::vector<std::string> &converted_openings() const
	{
		return activator_.converted_openings();
	}
	[[nodiscard]] std::size_t rule_count() const
	{
		return policy_ready() ? activator_.enforced()->rule_count() : 0;
	}
	[[nodiscard]] bool policy_ready() const
	{
		return activator_.enforced().has_value();
	}
	[[nodiscard]] const PolicyCompiler &compiler() const
	{
		return compiler_;
	}
	[[nodiscard]] const Facts &facts() const
	{
		return compiler_.facts;
	}
	[[nodiscard]] const Config &config() const
	{
		return compiler_.config;
	}

private:
	[[nodiscard]] Result<> write_first_revision();

	PolicyDeps deps_;
	PolicyCompiler compiler_{.now_ms = deps_.now_ms, .routes = deps_.routes};
	CurrentRevision current_;
	PolicyActivator activator_{deps_, compiler_, current_, [this] { return editor_.replay_edits(); }};
	RevisionWriter writer_{deps_, compiler_, current_, activator_};
	RuleEditor editor_{deps_, compiler_, current_, activator_, writer_};
	PolicyCacheSync cache_{deps_, compiler_, current_, activator_};
};

} // namespace neuwerk::daemon
