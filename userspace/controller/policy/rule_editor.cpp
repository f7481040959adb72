// Commits and replays single-rule edits, and recompiles the patched tables.
#include "controller/policy/rule_editor.h"

#include "base/heap.h"
#include "base/log.h"
#include "controller/policy/effective_policy.h"
#include "controller/policy/failing_tests.h"
#include "controller/policy/policy_checks.h"
#include "policy/conversion.h"
#include "policy/effect/effect.h"

#include <algorithm>
#include <utility>

namespace neuwerk::daemon {

namespace {

policy::RuleRequest request_of(const PolicyWrite &write, const api::RuleTarget &target)
{
	return {.group = target.group,
		.rule = target.rule,
		.text = target.is_removed ? std::nullopt : std::optional<std::string_view>(write.document),
		.before = target.before,
		.syntax = write.is_yaml ? policy::Syntax::yaml : policy::Syntax::json,
		.writer =
			write.is_yaml || write.is_by_hand ? policy::Writer::person : policy::Writer::client};
}

// Only the document shows whether such a rule is also spelt as before.
bool means_the_same(const model::Policy &policy, const policy::RuleChange &change)
{
	const auto &[group, from, to] = change.places;
	return from && from == to && policy.source_groups[group].rules[*from] == change.rule;
}

// Only a write of the whole document reports what changes for such a rule.
bool replaces_converted_rule(const model::Policy &policy, const policy::RuleEdit &edit)
{
	const auto &[group, from, to] = edit.places;
	return edit.rule.contains(policy::conversion_note) ||
	       (from && policy.source_groups[group].rules[*from].is_converted.is_so);
}

// A single-rule edit returns only the warnings about failing tests and about its own rule.
bool concerns_edit(const std::string &warning, const std::string &rule_path)
{
	return is_test_warning(warning) || warning.starts_with(rule_path + ".match.hosts: ") ||
	       warning.starts_with(rule_path + ".match.dst_cidrs: ") ||
	       warning.starts_with(rule_path + ".match.dst_sets: ") ||
	       warning.starts_with(rule_path + ".match: the route ") ||
	       warning.starts_with(rule_path + ".allow_") ||
	       warning.starts_with(rule_path + ".match_dns_binding: ");
}

} // namespace

Result<PolicyWritten> RuleEditor::edit(const PolicyWrite &asked, const api::RuleTarget &target)
{
	PolicyWrite write = asked;
	write.name = current_.state.record.name;
	write.mode = current_.state.record.mode;
	if (write.message.empty())
		write.message =
			text(target.is_removed ? "deleted" : "set", " rule ", target.group, '/', target.rule);
	const model::Policy *known =
		activator_.is_current() && activator_.enforced() && write.mode == "enforce"
			? &activator_.enforced()->get()
			: nullptr;
	NW_TRY(writer_.check_preconditions(write));
	NW_TRY(known ? Result<>() : current_.document.load());
	const auto accepted =
		NW_TRY(known ? policy::accept_edit(*known, request_of(asked, target))
			     : policy::accept_edit(policy::outline_of(current_.state.record.document),
						   request_of(asked, target)));
	const policy::RuleEdit &change = accepted.edit;
	const policy::Warning hidden =
		policy::unreached_warning(change.places.group, change.places.to.value_or(0), target.rule);

	auto prepared = known && !replaces_converted_rule(*known, change)
				? prepare_edit(change)
				: fail(ErrorKind::unavailable, "not active");
	auto delta = prepared && !means_the_same(*known, prepared->change) ? delta_of(change) : std::nullopt;
	std::string why_hidden = delta && prepared->step.is_unreached ? hidden.what : "";
	auto written = NW_TRY(delta ? commit_edit(write, std::move(*delta), std::move(*prepared))
				    : edit_document(write, change));
	for (const std::string &path : {policy::effect::group_path(change.places.group), hidden.path})
		for (const std::string &warning : written.warnings)
			if (change.places.to && warning.starts_with(path + ": ") &&
			    policy::effect::says_cancelled(warning))
				why_hidden = warning.substr(path.size() + 2);
	if (why_hidden.starts_with(
		    hidden.what.substr(0, hidden.what.rfind(": ")))) // An edit of the tables knows no cause.
		why_hidden = hidden.what;
	std::erase_if(written.warnings,
		      [&](const std::string &warning) { return !concerns_edit(warning, hidden.path); });
	for (const policy::Warning &warning : accepted.warnings)
		written.warnings.push_back(warning.path.starts_with("match")
						   ? text(warning.path, ": ", warning.what)
						   : warning.what);
	if (!why_hidden.empty())
		written.warnings.push_back(std::move(why_hidden));
	return written;
}

Result<PolicyWritten> RuleEditor::edit_document(const PolicyWrite &write, const policy::RuleEdit &edit)
{
	NW_TRY(current_.document.load());
	auto document = NW_TRY(policy::edited(current_.state.record.document, std::span(&edit, 1)));
	if (document == current_.state.record.document && activator_.is_current() && !write.confirm_s)
		return writer_.unchanged();
	const LargeWork work(document.size());
	PolicyWrite whole = write;
	whole.document = document;
	whole.is_yaml = whole.is_by_hand = false;
	return writer_.apply(whole, compiler_.config.policy);
}

Result<PreparedEdit> RuleEditor::prepare_edit(const policy::RuleEdit &edit) const
{
	if (!activator_.enforced() || !activator_.tables())
		return fail(ErrorKind::unavailable, "no policy is active");
	auto change = NW_TRY(policy::read_change(activator_.enforced()->get(), edit));
	return activator_.tables()
		->after(activator_.enforced()->get(), change, compiler_.budget())
		.transform([&](policy::Editor::Step &&step) {
			return PreparedEdit{std::move(change), std::move(step)};
		});
}

// Returns nullopt if a limit is reached, or if a member of the cluster needs a whole document.
std::optional<api::PolicyDelta> RuleEditor::delta_of(const policy::RuleEdit &edit)
{
	const PolicyRecord &before = current_.state.record;
	const std::uint64_t base = before.delta.base != 0 ? before.delta.base : before.revision;
	if (base == 0 || before.revision - base >= PolicyRepository::edit_limit_count ||
	    before.language != policy::language_version || !current_.repository->takes_edits())
		return std::nullopt;
	auto size = current_.document.stored_size();
	if (!size)
		return std::nullopt;
	size->add(edit.rule);
	if (!size->is_within_limits())
		return std::nullopt;
	return api::PolicyDelta{base, size->bytes, size->values, policy::to_json(edit)};
}

// Fills, commits and swaps in the same order as RevisionWriter::commit.
Result<PolicyWritten> RuleEditor::commit_edit(const PolicyWrite &write, api::PolicyDelta delta,
					      PreparedEdit prepared)
{
	std::string().swap(current_.state.record.document); // Copying it would take longer than the edit.
	PolicyRecord next = writer_.successor(write, {});
	next.delta = std::move(delta);
	auto warnings =
		inherited_test_warnings(activator_.enforced()->get(), prepared.step.editor.compiled());
	const auto bank = NW_TRY(activator_.fill(prepared.step.editor.compiled(), compiler_.context()));
	NW_TRY(writer_.store_for_client(next, writer_.requested_confirmation(write)));
	log_test_warnings(next.revision, warnings);
	if (!activate_edit(bank, std::move(prepared), {next.revision, next.id}) &&
	    activator_.is_pending(next.revision))
		activator_.activate_or_retry();
	return writer_.result_of(std::move(next), std::move(warnings));
}

bool RuleEditor::activate_edit(PolicyActivator::FilledBank bank, PreparedEdit prepared, PolicyOrigin origin)
{
	if (!activator_.swap_edit(bank, std::move(prepared), std::move(origin)))
		return false;
	compile_due_ = deps_.clock.now() + recompile_delay;
	return true;
}

// Each intermediate revision is active for a moment, as it was on the leader.
bool RuleEditor::replay_edits()
{
	const PolicyRecord &record = current_.state.record;
	if (record.delta.base == 0 || record.language != policy::language_version ||
	    activator_.enforced_revision() < record.delta.base ||
	    activator_.enforced_revision() >= record.revision ||
	    record.revision - activator_.enforced_revision() > replay_limit_count)
		return false;
	const auto edits = current_.repository->edits(record, activator_.enforced_revision());
	return edits && std::ranges::all_of(*edits, [&](const policy::RuleEdit &edit) {
		       auto prepared = prepare_edit(edit);
		       if (!prepared)
			       return false;
		       const auto bank =
			       activator_.fill(prepared->step.editor.compiled(), compiler_.context());
		       return bank && activate_edit(*bank, std::move(*prepared),
						    {activator_.enforced_revision() + 1, record.id});
	       });
}

// The result is discarded if anything has changed meanwhile. The patched tables are correct without it.
void RuleEditor::recompile_if_due()
{
	if (!activator_.tables() || !activator_.tables()->is_edited() || !activator_.is_current() ||
	    is_compiling_ || deps_.clock.now() < compile_due_)
		return;
	is_compiling_ = true;
	deps_.run_in_background([this, repository = current_.repository,
				 revision = current_.state.record.revision, config = compiler_.config.policy,
				 context = compiler_.context(), limits = compiler_.budget(),
				 fills = activator_.fill_count()]() -> std::function<void()> {
		const auto effective = std::make_shared<Result<model::Policy>>(
			repository->at(revision).and_then([&](const PolicyRecord &record) {
				return effective_policy(record, config);
			}));
		auto compiled = effective->and_then(
			[&](const model::Policy &whole) { return policy::compile(whole, context, limits); });
		return [this, effective, compiled = std::move(compiled), context, fills] {
			is_compiling_ = false;
			expect_free_memory();
			if (activator_.fill_count() != fills || !activator_.is_current())
				return;
			const auto done = compiled.and_then([&](const policy::CompiledPolicy &tables) {
				return activator_.install(std::move(**effective), tables, context,
							  current_.origin());
			});
			if (done)
				return;
			compile_due_ = deps_.clock.now() + PolicyRetry::longest_delay;
			activator_.set_last_error(
				text("policy revision ", activator_.enforced_revision(),
				     " is active, but could not be enforced after a restart: ",
				     done.error().what));
			log::error(activator_.last_error());
		};
	});
}

} // namespace neuwerk::daemon
