// What somebody asked for: writes, rollbacks, confirmations.
//
// While a confirmation is waited for, only two writes are taken: one that asks for a confirmation of its own
// (the policy that returns without one stays the last confirmed one), and a rollback to that policy, which
// ends the wait. Anything else would confirm by accident what nobody has confirmed.
#include "base/heap.h"
#include "base/log.h"
#include "base/saved_text.h"
#include "base/spelling.h"
#include "base/text.h"
#include "policy/grant_sets.h"
#include "base/timestamps.h"
#include "base/crypto/crypto.h"
#include "controller/policy/completed_document.h"
#include "controller/policy/effective_policy.h"
#include "controller/policy/failing_tests.h"
#include "controller/policy/policy_checks.h"
#include "controller/policy/policy_controller.h"
#include "store/identity/identity.h"
#include "policy/dns/connection.h"
#include "store/state/state.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace neuwerk::daemon {

namespace {

constexpr std::int64_t ms_per_s = 1000;

constexpr std::string_view not_stored = "the policy was not stored and is not enforced";
constexpr std::string_view perhaps_stored = "it is not known yet whether the policy was stored; if it was, "
					    "it will be enforced, and policy status shows it";

tl::unexpected<Error> in_context(std::string_view context, const Error &error)
{
	return fail(error.kind, text(context, ": ", error.what));
}

// Empty for a generated document: JSON, one that is very large, or one that a legacy route completes.
std::string yaml_of(const PolicyWrite &write)
{
	constexpr std::size_t limit_bytes = 4 << 20;
	std::string converted;
	if (!write.is_yaml || write.default_group_mode || write.document.size() > limit_bytes)
		return {};
	return std::string(utf8_of(write.document, converted).value_or(""));
}

// A program sends the keys that it knows; what a person has written says all of a policy.
bool is_from_program(const PolicyWrite &write)
{
	return write.source == "admin-api" && !write.is_yaml && !write.is_by_hand;
}

// The document comes from an earlier revision or installation, not from the client.
bool is_record(const PolicyWrite &write)
{
	return write.source == "rollback" || write.source == "import";
}

bool inherits_tests(const PolicyWrite &write, const std::optional<CompletedDocument> &completed)
{
	return write.target || is_record(write) ||
	       (completed && std::ranges::find(completed->kept, "tests") != completed->kept.end());
}

// Empty if the record cannot be read or compiled.
PolicyTests failing_tests_of(const PolicyRecord &record, const PolicyRepository *repository,
			     const policy::Compile &compile)
{
	const PolicyRecord loaded = record.document.empty() && repository
					    ? repository->at(record.revision).value_or(record)
					    : PolicyRecord();
	return policy::parse((record.document.empty() ? loaded : record).document, policy::Syntax::json)
		.and_then([&](const model::Policy &written) {
			return compile(written).map([&](const policy::CompiledPolicy &compiled) {
				return failing_tests(written, compiled);
			});
		})
		.value_or(PolicyTests());
}

// Without surrounding blanks, and without case.
bool same_name(std::string_view a, std::string_view b)
{
	return lower(trimmed(a)) == lower(trimmed(b));
}

bool takes_name(const PolicyWrite &write, const PolicyRecord &standing)
{
	return write.name && standing.name && !same_name(*write.name, *standing.name);
}

} // namespace

Result<PolicyWritten> PolicyController::write(const PolicyWrite &write)
{
	const LargeWork work(write.document.size());
	auto written = once(write.request, [&]() -> Result<PolicyWritten> {
		if (write.target)
			return edit(write, *write.target);
		return apply(write, config_.policy);
	});
	return written ? awaited(std::move(*written), write.wait_required) : written;
}

// A repetition may come while the first try is still being committed, and lose against it.
Result<PolicyWritten> PolicyController::once(const std::string &request,
					     const std::function<Result<PolicyWritten>()> &act)
{
	catch_up();
	auto before = done_before(request);
	if (!before)
		return tl::unexpected(before.error());
	if (*before)
		return std::move(**before);
	auto done = act();
	if (!done && done.error().kind == ErrorKind::conflict)
		if (auto first = done_before(request); first && *first)
			return std::move(**first);
	return done;
}

Result<std::optional<PolicyWritten>> PolicyController::done_before(const std::string &request) const
{
	if (request.empty() || !repository_)
		return std::nullopt;
	const auto history = repository_->history();
	if (!history)
		return tl::unexpected(history.error());
	const auto found = std::ranges::find(*history, request, &PolicyRecord::request);
	if (found == history->end() || found->time < remembered_since())
		return std::nullopt;
	auto record = repository_->at(found->revision);
	if (!record)
		return tl::unexpected(record.error());
	return PolicyWritten{.record = std::move(*record),
			     .activation_pending = is_pending(found->revision),
			     .generation = parts_.enforcer.generation(),
			     .warnings = {}};
}

Result<bool> PolicyController::confirmed_before(const std::string &request) const
{
	if (request.empty() || !repository_)
		return false;
	const auto history = repository_->history();
	if (!history)
		return tl::unexpected(history.error());
	const auto found = std::ranges::find(*history, request, &PolicyRecord::confirm_request);
	return found != history->end() && found->confirm_time >= remembered_since();
}

std::string PolicyController::remembered_since() const
{
	return format_time(parts_.now_ms() - api::answer_memory_ms);
}

Result<PolicyWritten> PolicyController::awaited(PolicyWritten written, bool is_required) const
{
	if (written.activation_pending && is_required)
		return fail(ErrorKind::unavailable,
			    text("policy revision ", written.record.revision,
				 " is committed but not enforced yet: ", last_error_));
	return written;
}

// A leader of a moment ago may have written what this one has not heard of yet: a write that follows on from
// an old state would be refused as somebody's lost update.
void PolicyController::catch_up()
{
	if (parts_.leads)
		repository_changed();
}

policy::Terms PolicyController::terms(const PolicyWrite &write, const PolicyConfig &config) const
{
	return {.default_if_absent = config.default_allow ? model::Action::allow : model::Action::deny,
		.group_mode = write.default_group_mode.value_or(""),
		.writer = is_record(write)         ? policy::Writer::record
			  : is_from_program(write) ? policy::Writer::client
						   : policy::Writer::person,
		.binds_strictly = config.binds_strictly && !is_record(write) && !write.target};
}

// Everything about the document that can be wrong; changes nothing.
Result<PolicyController::Prepared> PolicyController::prepare(const PolicyWrite &write,
							     const PolicyConfig &config) const
{
	if (const auto mode = read_record_mode(write.mode); !mode)
		return tl::unexpected(mode.error());
	const auto completed = is_from_program(write) && !write.target
				       ? completed_document(write.document, state_.record.document)
				       : std::nullopt;
	auto accepted = policy::accept(completed ? completed->json : write.document,
				       write.is_yaml ? policy::Syntax::yaml : policy::Syntax::json,
				       terms(write, config));
	if (!accepted)
		return tl::unexpected(accepted.error());
	give_back_if_large(write.document.size()); // the memory of the parse tree
	if (repository_ && policy::uses_sets(accepted->policy) && !repository_->takes_sets())
		return fail(ErrorKind::conflict,
			    "upgrade the remaining members first: they do not know sets, "
			    "expires, threat_action or Kubernetes sources");
	if (repository_ && needs_hosts_level(accepted->policy) && !repository_->takes_hosts())
		return fail(ErrorKind::conflict,
			    "upgrade the remaining members first: they do not know hosts, lists in proto, "
			    "hostnames in tests, or dns_order (which policy.dns_binding sets)");
	if (repository_ && needs_gateway_level(accepted->policy) && !repository_->takes_gateway())
		return fail(ErrorKind::conflict, "upgrade the remaining members first: they do not know "
						 "reject, inbound, match.internal, ESP or GRE");
	std::vector<std::string> set_warnings = sets_.prepare(accepted->policy);
	auto compiled = compile(accepted->policy, config, facts_);
	if (!compiled)
		return tl::unexpected(compiled.error());
	const policy::Compile compile_other = [&](const model::Policy &other) {
		return compile(other, config, facts_);
	};
	const auto tolerated = [&] {
		return is_from_program(write) ? failing_tests_of(state_.record, repository_, compile_other)
					      : PolicyTests();
	};
	// Failing tests come first, because an answer carries only the first warnings.
	auto warnings = inherits_tests(write, completed)
				? inherited_test_warnings(accepted->policy, *compiled)
				: check_sent_tests(accepted->policy, *compiled, tolerated);
	if (!warnings)
		return tl::unexpected(warnings.error());
	std::ranges::move(set_warnings, std::back_inserter(*warnings));
	std::ranges::move(texts_of(accepted->warnings), std::back_inserter(*warnings));
	Prepared prepared{std::move(accepted->policy), *compiled, std::move(accepted->stored),
			  std::move(*warnings)};
	add_findings(prepared.warnings, prepared.effective, *compiled, compile_other, config_, facts_);
	if (config_.dns_upstreams.empty() && !config_.dataplane.ports.empty() &&
	    std::ranges::any_of(compiled->effective(prepared.effective).source_groups,
				policy::has_name_rules))
		prepared.warnings.emplace_back(text(
			std::ranges::any_of(prepared.effective.source_groups, policy::has_name_rules)
				? "hosts or dns_hostname allows"
				: "the hostnames in sets and feeds match",
			" no traffic on this node: the DNS proxy is off because dns.upstreams is not set"));
	if (!config_.dataplane.ipv6 && !config_.dataplane.ports.empty() &&
	    !std::ranges::all_of(prepared.effective.source_groups, [](const model::SourceGroup &group) {
		    return are_ipv4(group.sources.prefixes);
	    }))
		prepared.warnings.emplace_back(
			"traffic from IPv6 sources is not forwarded by this node: dataplane.ipv6 is off");
	if (write.mode == "enforce")
		return prepared;
	prepared.effective = effective_policy(std::move(prepared.effective), write.mode, config);
	auto softened = compile(prepared.effective, config, facts_);
	if (!softened)
		return tl::unexpected(softened.error());
	prepared.compiled = std::move(*softened);
	return prepared;
}

Result<std::string> PolicyController::accept(const PolicyWrite &write) const
{
	return prepare(write, config_.policy).map([](Prepared &&prepared) {
		return std::move(prepared.stored);
	});
}

// Whether the record that stands lets this write in.
Result<> PolicyController::check_standing(const PolicyWrite &write) const
{
	const PolicyRecord &now = state_.record;
	if (!repository_)
		return fail(ErrorKind::unavailable, "the policy records are not open yet: starting");
	if (write.confirm_s && (*write.confirm_s < 1 || *write.confirm_s > confirm_max_s))
		return fail(ErrorKind::invalid_argument,
			    text("confirm: ", *write.confirm_s, " is not a number of seconds from 1 to ",
				 confirm_max_s));
	if (write.expected_revision && *write.expected_revision != now.revision)
		return fail(ErrorKind::conflict, text("policy: expected revision ", *write.expected_revision,
						      ", but the current revision is ", now.revision,
						      "; fetch the policy and retry"));
	if (state_.confirmation && !write.confirm_s)
		return fail(ErrorKind::conflict,
			    text("policy: revision ", state_.confirmation->revision,
				 " is awaiting confirmation: confirm it, roll back to revision ",
				 state_.confirmation->previous_revision, ", or write with confirm"));
	return {};
}

PolicyRecord PolicyController::successor(const PolicyWrite &write, std::string stored) const
{
	const PolicyRecord &before = state_.record;
	const std::string now = format_time(parts_.now_ms());
	PolicyRecord next;
	next.id = before.id;
	next.created_at = before.created_at;
	next.revision = before.revision + 1;
	next.name = write.name;
	next.mode = write.mode;
	next.document = std::move(stored);
	next.author = write.author;
	next.message = write.message;
	next.source = write.source;
	next.time = now;
	next.request = write.request;
	next.rollout = write.rollout;
	if (before.revision == 0)
		next.created_at = now;
	// The legacy routes create what they then own. Under a new name it is another one: whoever deletes
	// the old one afterwards finds nothing.
	if (write.name && (!before.name || takes_name(write, before))) {
		next.id = crypto::random_uuid();
		next.created_at = now;
	}
	return next;
}

std::optional<Confirmation> PolicyController::asked_confirmation(const PolicyWrite &write) const
{
	if (!write.confirm_s)
		return std::nullopt;
	return Confirmation{.revision = state_.record.revision + 1,
			    .previous_revision = state_.confirmation ? state_.confirmation->previous_revision
								     : state_.record.revision,
			    .deadline_ms = parts_.now_ms() + *write.confirm_s * ms_per_s};
}

Result<PolicyWritten> PolicyController::apply(const PolicyWrite &write, const PolicyConfig &config)
{
	if (const auto standing = check_standing(write); !standing)
		return tl::unexpected(standing.error());
	if (is_from_program(write))
		(void)document_.load(); // a new one must get in, whatever became of the old one
	if (!is_from_program(write) || !completed_document(write.document, state_.record.document))
		document_.unload_if_large();
	make_room_for(write.document);
	auto prepared = prepare(write, config);
	if (!prepared)
		return tl::unexpected(prepared.error());
	PolicyRecord next = successor(write, std::move(prepared->stored));
	if (repository_->takes_hosts())
		next.yaml = yaml_of(write);
	const bool means_the_same = state_.record.revision != 0 && document_.equals(next.document) &&
				    next.mode == state_.record.mode;
	// What stands gets another name; anything else may be a second policy that somebody wants beside it.
	if (takes_name(write, state_.record) && !means_the_same)
		return fail(ErrorKind::conflict, text("policy name already exists: ", *state_.record.name));
	const bool may_change_comments = !next.yaml.empty() && next.yaml != state_.record.yaml &&
					 (next.yaml + state_.record.yaml).find('#') != std::string::npos;
	const bool is_same = means_the_same && !may_change_comments && next.name == state_.record.name;
	if (!is_same || write.confirm_s)
		return commit(std::move(next), std::move(*prepared), config, asked_confirmation(write));
	if (const auto renewed = renew(prepared->effective, config); !renewed)
		return tl::unexpected(renewed.error());
	return PolicyWritten{.record = state_.record,
			     .unchanged = true,
			     .generation = parts_.enforcer.generation(),
			     .warnings = std::move(prepared->warnings)};
}

// The record stands already; what it is enforced with may be new.
Result<> PolicyController::renew(const model::Policy &effective, const PolicyConfig &config)
{
	if (is_in_force() && config == config_.policy)
		return {};
	if (auto published = publish(effective, config, facts_, origin()); !published)
		return published;
	config_.policy = config;
	return {};
}

// The inactive half first, then the record, then the flip. While the commit was waited for, the half may have
// been taken for other networks, or for what another node wrote.
Result<PolicyWritten> PolicyController::commit(PolicyRecord next, Prepared prepared,
					       const PolicyConfig &config,
					       const std::optional<Confirmation> &confirmation)
{
	const std::uint32_t generation = parts_.enforcer.generation() + 1;
	if (auto filled = fill(prepared.compiled, generation, surroundings(config, facts_)); !filled)
		return tl::unexpected(filled.error());
	const std::uint64_t filled_by_us = fill_count_;
	PackablePolicy effective(std::move(prepared.effective));
	if (next.document.size() >= large_document_bytes) // The store makes copies of the document.
		effective.pack();
	give_back_if_large(next.document.size());
	if (auto recorded = record_asked(next, confirmation); !recorded)
		return tl::unexpected(recorded.error());
	log_test_warnings(next.revision, prepared.warnings);
	const bool is_reconfigured = config != config_.policy;
	config_.policy = config;
	if (fill_count_ == filled_by_us)
		flip(std::move(effective.get()), prepared.compiled, generation, {next.revision, next.id});
	else if (is_reconfigured || is_pending(next.revision))
		enforce();
	const bool activation_pending = is_pending(next.revision);
	return PolicyWritten{.record = std::move(next),
			     .activation_pending = activation_pending,
			     .generation = parts_.enforcer.generation(),
			     .warnings = std::move(prepared.warnings)};
}

// Without an acknowledgement the repository says what became of the commit: it may have happened all the
// same.
Result<> PolicyController::record(const PolicyRecord &next, const std::optional<Confirmation> &confirmation)
{
	document_.unload_if_large();
	const PolicyState before = state_;
	committing_ = &next;
	auto committed = wait_for([&] { return repository_->commit(before, next, confirmation); });
	committing_ = nullptr;
	if (!committed) {
		repository_changed();
		return is_recorded(next) ? Result<>{} : committed;
	}
	if (state_.version_key != before.version_key) // another node has written after it
		return {};
	state_ = {.record = next,
		  .confirmation = confirmation,
		  .version_key = before.version_key + 1,
		  .confirmation_key = confirmation ? before.confirmation_key + 1 : 0};
	document_.unload_if_large();
	return {};
}

// record(), with an error that tells who asked what became of the policy.
Result<> PolicyController::record_asked(const PolicyRecord &next,
					const std::optional<Confirmation> &confirmation)
{
	const auto recorded = record(next, confirmation);
	if (recorded)
		return {};
	return in_context(recorded.error().kind == ErrorKind::unavailable ? perhaps_stored : not_stored,
			  recorded.error());
}

bool PolicyController::is_recorded(const PolicyRecord &record) const
{
	auto found = repository_->at(record.revision);
	if (found && record.document.empty()) {
		found->document.clear();
		found->yaml = record.yaml;
	}
	return found && *found == record;
}

// Past the commit nothing is an error any more: what does not work is retried.
void PolicyController::flip(model::Policy effective, const policy::CompiledPolicy &compiled,
			    std::uint32_t generation, PolicyOrigin origin)
{
	if (const auto flipped = put_in_force(std::move(effective), compiled, generation, std::move(origin));
	    !flipped)
		return wait_for_activation(flipped.error());
	last_error_.clear();
	log::info(text("policy revision ", enforced_revision_, " is active as generation ", generation, " (",
		       policy_source(), ')'));
}

Result<PolicyRecord> PolicyController::record_at(std::uint64_t revision) const
{
	if (!repository_)
		return fail(ErrorKind::unavailable, "the policy records are not open yet: starting");
	if (revision != 0)
		return repository_->at(revision);
	PolicyRecord first;
	first.id = nil_uuid;
	first.document = first_document;
	return first;
}

// An old policy as the next record. What it meant returns (document, mode, name), not who it was.
PolicyRecord PolicyController::returning(const PolicyRecord &old, std::string author, std::string message,
					 std::string source) const
{
	PolicyWrite write{.document = {}, .author = std::move(author), .message = std::move(message)};
	write.source = std::move(source);
	write.name = old.name;
	write.mode = old.mode;
	PolicyRecord next = successor(write, old.document);
	next.yaml = old.yaml;
	return next;
}

// Writes `next` even if it cannot be enforced right now: it was in force once, and is wanted back.
Result<PolicyWritten> PolicyController::write_back(const PolicyRecord &next)
{
	if (auto recorded = record(next, std::nullopt); !recorded)
		return tl::unexpected(recorded.error());
	if (is_pending(next.revision))
		enforce();
	return PolicyWritten{.record = next,
			     .activation_pending = is_pending(next.revision),
			     .generation = parts_.enforcer.generation(),
			     .warnings = {}};
}

Result<PolicyWritten> PolicyController::roll_back(std::uint64_t revision, const std::string &author,
						  const std::string &message, const std::string &request)
{
	return once(request, [&] { return go_back(revision, author, message, request); });
}

Result<PolicyWritten> PolicyController::go_back(std::uint64_t revision, const std::string &author,
						const std::string &message, const std::string &request)
{
	const auto old = record_at(revision);
	if (!old)
		return tl::unexpected(old.error());
	if (state_.confirmation && state_.confirmation->previous_revision != revision)
		return fail(ErrorKind::conflict,
			    text("policy: revision ", state_.confirmation->revision,
				 " is awaiting confirmation: confirm it, or roll back to revision ",
				 state_.confirmation->previous_revision));
	PolicyWrite write{.document = old->document, .author = author, .message = message};
	write.source = "rollback";
	write.name = old->name;
	write.mode = old->mode;
	if (write.message.empty())
		write.message = text("back to revision ", revision);
	make_room_for(write.document);
	auto prepared = prepare(write, config_.policy);
	if (!prepared)
		return in_context(text("policy revision ", revision), prepared.error());
	PolicyRecord next = returning(*old, write.author, write.message, write.source);
	next.request = request;
	return commit(std::move(next), std::move(*prepared), config_.policy, std::nullopt);
}

Result<> PolicyController::confirm(const std::string &author, const std::string &request)
{
	catch_up();
	if (const auto before = confirmed_before(request); !before)
		return tl::unexpected(before.error());
	else if (*before)
		return {};
	if (!repository_ || !state_.confirmation)
		return fail(ErrorKind::conflict, "policy: no revision is awaiting confirmation");
	const PolicyState before = state_;
	PolicyRecord confirmed = before.record;
	confirmed.confirm_request = request;
	confirmed.confirm_time = format_time(parts_.now_ms());
	auto outcome = wait_for([&] { return repository_->confirm(before, confirmed, author); });
	repository_changed(); // not only the confirmation: another node may have written a policy meanwhile
	if (!outcome && !is_recorded(confirmed) && !confirmed_before(request).value_or(false))
		return outcome;
	log::info(text("policy revision ", confirmed.revision, " was confirmed by ", author));
	return {};
}

Result<> PolicyController::reset(const std::string &id, const std::string &author, const std::string &request)
{
	const auto written = once(request, [&]() -> Result<PolicyWritten> {
		if (!state_.record.name || state_.record.id != id)
			return fail(ErrorKind::not_found, "policy not found");
		PolicyWrite write{.document = first_document, .author = author, .message = {}};
		write.is_by_hand = true; // the whole policy: tests and notes are deleted too
		write.request = request;
		write.message = text("deleted policy ", *state_.record.name);
		return apply(write, config_.policy);
	});
	return written ? Result<>{} : tl::unexpected(written.error());
}

Result<PolicyReview> PolicyController::validate(std::string_view document, policy::Syntax syntax,
						bool is_by_hand) const
{
	const LargeWork work(document.size());
	PolicyWrite write{.document = {}, .author = {}, .message = {}};
	write.is_yaml = syntax == policy::Syntax::yaml;
	write.is_by_hand = is_by_hand;
	const auto accepted = policy::accept(document, syntax, terms(write, config_.policy));
	if (!accepted)
		return tl::unexpected(accepted.error());
	PolicyReview review{.warnings = texts_of(accepted->warnings), .not_enforceable = {}};
	const auto compiled = compile(accepted->policy, config_.policy, facts_);
	if (!compiled) {
		review.not_enforceable.push_back(compiled.error().what);
		return review;
	}
	add_findings(
		review.warnings, accepted->policy, *compiled,
		[&](const model::Policy &other) { return compile(other, config_.policy, facts_); }, config_,
		facts_);
	for (const policy::TestResult &result : names::run_all_tests(accepted->policy, *compiled))
		if (!result.passed)
			review.not_enforceable.push_back(
				text("policy test '", result.name, "' fails: ", result.what));
	return review;
}

} // namespace neuwerk::daemon
