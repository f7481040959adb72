// Changes one rule without reading, storing or compiling the whole policy.
//
//   edit ──► patch the active tables ──► commit a delta ──► swap
//   another node's delta ──► replay_edits: patch and swap
//   no edit for a while ──► recompile in the background: the same policy in faster tables
//
// An edit that cannot be applied as a patch becomes a write of the whole document.
#pragma once

#include "controller/policy/revision_writer.h"

namespace neuwerk::daemon {

class RuleEditor {
public:
	static constexpr Duration recompile_delay = std::chrono::seconds(10); // after the last edit
	static constexpr std::uint64_t replay_limit_count = 64; // A node that lags further compiles instead.

	RuleEditor(const PolicyDeps &deps, const PolicyCompiler &compiler, CurrentRevision &current,
		   PolicyActivator &activator, RevisionWriter &writer)
	    : deps_(deps), compiler_(compiler), current_(current), activator_(activator), writer_(writer)
	{
	}

	[[nodiscard]] Result<PolicyWritten> edit(const PolicyWrite &asked, const api::RuleTarget &target);
	// Applies the stored edits up to the current revision. Returns false if the document must be
	// compiled.
	[[nodiscard]] bool replay_edits();
	void recompile_if_due();

private:
	[[nodiscard]] Result<PolicyWritten> edit_document(const PolicyWrite &write,
							  const policy::RuleEdit &edit);
	[[nodiscard]] Result<PreparedEdit> prepare_edit(const policy::RuleEdit &edit) const;
	[[nodiscard]] std::optional<api::PolicyDelta> delta_of(const policy::RuleEdit &edit);
	[[nodiscard]] Result<PolicyWritten> commit_edit(const PolicyWrite &write, api::PolicyDelta delta,
							PreparedEdit prepared);
	[[nodiscard]] bool activate_edit(PolicyActivator::FilledBank bank, PreparedEdit prepared,
					 PolicyOrigin origin);

	const PolicyDeps &deps_;
	const PolicyCompiler &compiler_;
	CurrentRevision &current_;
	PolicyActivator &activator_;
	RevisionWriter &writer_;
	Instant compile_due_{};
	bool is_compiling_ = false;
};

} // namespace neuwerk::daemon
