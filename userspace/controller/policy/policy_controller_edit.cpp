// One rule changes. A large policy is neither read nor stored nor compiled for it:
//
//   edit ──► the tables in force, changed ──► a delta in the repository ──► flip
//   another node's delta ──► follow_edits: the same, from the records
//   when edits rest ──► compile_anew, aside: the same policy in faster tables
//
// Whatever keeps an edit from this way makes it an ordinary write of the whole document.
#include "base/heap.h"
#include "base/log.h"
#include "base/text.h"
#include "controller/policy/effective_policy.h"
#include "controller/policy/failing_tests.h"
#include "controller/policy/policy_checks.h"
#include "controller/policy/policy_controller.h"
#include "policy/grant_sets.h"

#include <algorithm>
#include <utility>

namespace neuwerk::daemon {

struct PolicyController::PreparedEdit {
	policy::RuleChange change;
	policy::Editor::Step step;
};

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

// Only the document tells whether such a rule is also spelt as before.
bool means_the_same(const model::Policy &policy, const policy::RuleChange &change)
{
	const auto &[group, from, to] = change.places;
	return from && from == to && policy.source_groups[group].rules[*from] == change.rule;
}

} // namespace

Result<PolicyWritten> PolicyController::edit(const PolicyWrite &asked, const api::RuleTarget &target)
{
	PolicyWrite write = asked;
	write.name = state_.record.name;
	write.mode = state_.record.mode;
	if (write.message.empty())
		write.message =
			text(target.is_removed ? "deleted" : "set", " rule ", target.group, '/', target.rule);
	const model::Policy *known =
		is_in_force() && enforced_ && write.mode == "enforce" ? &enforced_->get() : nullptr;
	if (auto ready =
		    check_standing(write).and_then([&] { return known ? Result<>() : document_.load(); });
	    !ready)
		return tl::unexpected(ready.error());
	const auto accepted = known ? policy::accept_edit(*known, request_of(asked, target))
				    : policy::accept_edit(policy::outline_of(state_.record.document),
							  request_of(asked, target));
	if (!accepted)
		return tl::unexpected(accepted.error());
	const policy::RuleEdit &change = accepted->edit;
	const policy::Warning hidden =
		policy::unreached_warning(change.places.group, change.places.to.value_or(0), target.rule);

	auto prepared = known ? prepare_edit(change) : fail(ErrorKind::unavailable, "not active");
	auto delta = prepared && (!needs_hosts_level(prepared->change.rule) || repository_->takes_hosts()) &&
				     (!needs_gateway_level(prepared->change.rule) ||
				      repository_->takes_gateway()) &&
				     !means_the_same(*known, prepared->change)
			     ? delta_of(change)
			     : std::nullopt;
	bool is_hidden = delta && prepared->step.is_unreached;
	auto written = delta ? commit_edit(write, std::move(*delta), std::move(*prepared))
			     : edit_document(write, change);
	if (!written)
		return written;
	// Only the warnings about failing tests and about this rule remain, whichever way it took.
	is_hidden |= std::ranges::count(written->warnings, text(hidden.path, ": ", hidden.what)) != 0;
	std::erase_if(written->warnings, [&](const std::string &warning) {
		return !is_test_warning(warning) && !warning.starts_with(hidden.path + ".match.hosts: ");
	});
	for (const policy::Warning &warning : accepted->warnings)
		written->warnings.push_back(warning.path.starts_with("match")
						    ? text(warning.path, ": ", warning.what)
						    : warning.what);
	if (is_hidden)
		written->warnings.push_back(hidden.what);
	return written;
}

Result<PolicyWritten> PolicyController::edit_document(const PolicyWrite &write, const policy::RuleEdit &edit)
{
	auto document = document_.load().and_then(
		[&] { return policy::edited(state_.record.document, std::span(&edit, 1)); });
	if (!document)
		return tl::unexpected(document.error());
	if (*document == state_.record.document && is_in_force() && !write.confirm_s)
		return PolicyWritten{.record = state_.record,
				     .unchanged = true,
				     .generation = parts_.enforcer.generation(),
				     .warnings = {}};
	// Without its last hosts rule, the policy must not fall back to the first-group order.
	if (enforced_ && policy::has_packet_order(enforced_->get()) &&
	    document->find(R"("dns_order":)") == std::string::npos)
		document->insert(1, R"("dns_order":"packet",)");
	const LargeWork work(document->size());
	PolicyWrite whole = write;
	whole.document = *document;
	whole.is_yaml = whole.is_by_hand = false;
	return apply(whole, config_.policy);
}

Result<PolicyController::PreparedEdit> PolicyController::prepare_edit(const policy::RuleEdit &edit) const
{
	if (!enforced_ || !enforced_tables_)
		return fail(ErrorKind::unavailable, "no policy is active");
	auto change = policy::read_change(enforced_->get(), edit);
	if (!change)
		return tl::unexpected(change.error());
	return enforced_tables_->after(enforced_->get(), *change, budget())
		.map([&](policy::Editor::Step &&step) {
			return PreparedEdit{std::move(*change), std::move(step)};
		});
}

// None: it is time for a whole document, or a member of the cluster needs one.
std::optional<api::PolicyDelta> PolicyController::delta_of(const policy::RuleEdit &edit)
{
	const PolicyRecord &before = state_.record;
	const std::uint64_t base = before.delta.base != 0 ? before.delta.base : before.revision;
	if (base == 0 || before.revision - base >= PolicyRepository::edit_limit_count ||
	    !repository_->takes_edits())
		return std::nullopt;
	auto size = document_.stored_size();
	if (!size)
		return std::nullopt;
	size->add(edit.rule);
	if (!size->is_within_limits())
		return std::nullopt;
	return api::PolicyDelta{base, size->bytes, size->values, policy::to_json(edit)};
}

// As commit().
Result<PolicyWritten> PolicyController::commit_edit(const PolicyWrite &write, api::PolicyDelta delta,
						    PreparedEdit prepared)
{
	std::string().swap(state_.record.document); // each copy of the record would take longer than the edit
	PolicyRecord next = successor(write, {});
	next.delta = std::move(delta);
	// NOLINTNEXTLINE(bugprone-unchecked-optional-access): see prepare_edit()
	auto warnings = inherited_test_warnings(enforced_->get(), prepared.step.editor.compiled());
	const std::uint32_t generation = parts_.enforcer.generation() + 1;
	if (auto filled =
		    fill(prepared.step.editor.compiled(), generation, surroundings(config_.policy, facts_));
	    !filled)
		return tl::unexpected(filled.error());
	const std::uint64_t filled_by_us = fill_count_;
	if (auto recorded = record_asked(next, asked_confirmation(write)); !recorded)
		return tl::unexpected(recorded.error());
	log_test_warnings(next.revision, warnings);
	const bool is_flipped = fill_count_ == filled_by_us &&
				put_in_force(std::move(prepared), generation, {next.revision, next.id});
	if (!is_flipped && is_pending(next.revision))
		enforce();
	return PolicyWritten{.record = next,
			     .activation_pending = is_pending(next.revision),
			     .generation = parts_.enforcer.generation(),
			     .warnings = std::move(warnings)};
}

// The tables are in the inactive half, and `enforced_` is what they were changed from.
Result<> PolicyController::put_in_force(PreparedEdit prepared, std::uint32_t generation, PolicyOrigin origin)
{
	// NOLINTNEXTLINE(bugprone-unchecked-optional-access): see prepare_edit()
	model::Policy &effective = enforced_->get();
	policy::RuleChange back = policy::apply(effective, std::move(prepared.change));
	const policy::Editor &editor = prepared.step.editor;
	if (auto switched = switch_to(prepared.step.keeps_names ? nullptr : &effective,
				      editor.compiled().names_alone(), generation, std::move(origin));
	    !switched) {
		policy::apply(effective, std::move(back));
		return switched;
	}
	enforced_tables_ = editor;
	compile_due_ = parts_.clock.now() + edits_rest;
	last_error_.clear();
	log::info(text("policy revision ", enforced_revision_, " is active as generation ", generation,
		       ": one rule changed"));
	return {};
}

// False: it takes the document. Each revision on the way is in force for a moment, as it was on the leader.
bool PolicyController::follow_edits()
{
	const PolicyRecord &record = state_.record;
	if (record.delta.base == 0 || enforced_revision_ < record.delta.base ||
	    enforced_revision_ >= record.revision ||
	    record.revision - enforced_revision_ > followed_edit_limit_count)
		return false;
	const auto edits = repository_->edits(record, enforced_revision_);
	return edits && std::ranges::all_of(*edits, [&](const policy::RuleEdit &edit) {
		       auto prepared = prepare_edit(edit);
		       const std::uint32_t generation = parts_.enforcer.generation() + 1;
		       return prepared &&
			      fill(prepared->step.editor.compiled(), generation,
				   surroundings(config_.policy, facts_)) &&
			      put_in_force(std::move(*prepared), generation,
					   {enforced_revision_ + 1, record.id});
	       });
}

// What has changed meanwhile makes the result useless; the tables in force are right without it.
void PolicyController::compile_anew()
{
	is_compiling_ = true;
	aside([this, repository = repository_, revision = state_.record.revision, config = config_.policy,
	       around = surroundings(config_.policy, facts_), room = budget(),
	       fills = fill_count_]() -> std::function<void()> {
		const auto effective = std::make_shared<Result<model::Policy>>(
			repository->at(revision).and_then([&](const PolicyRecord &record) {
				return effective_policy(record, config);
			}));
		auto compiled = effective->and_then(
			[&](const model::Policy &whole) { return policy::compile(whole, around, room); });
		return [this, effective, compiled = std::move(compiled), around, fills] {
			is_compiling_ = false;
			expect_free_memory();
			if (fill_count_ != fills || !is_in_force())
				return;
			const std::uint32_t generation = parts_.enforcer.generation() + 1;
			const auto done = compiled.and_then([&](const policy::CompiledPolicy &tables) {
				return fill(tables, generation, around).and_then([&] {
					return put_in_force(std::move(**effective), tables, generation,
							    origin());
				});
			});
			if (done)
				return;
			compile_due_ = parts_.clock.now() + longest_retry;
			last_error_ = text(
				"policy revision ", enforced_revision_,
				" is active, but could not be enforced after a restart: ", done.error().what);
			log::error(last_error_);
		};
	});
}

} // namespace neuwerk::daemon
