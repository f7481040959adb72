// Commits each revision between filling the inactive bank and swapping the banks.
//
// While a confirmation is pending, only two kinds of write are accepted:
// 1. A write that requests a confirmation too. Its timeout still restores the last confirmed policy.
// 2. A rollback to the last confirmed policy, which ends the wait.
// Any other write would confirm the pending revision by accident.
#include "controller/policy/revision_writer.h"

#include "base/crypto/crypto.h"
#include "base/heap.h"
#include "base/log.h"
#include "base/spelling.h"
#include "base/timestamps.h"
#include "controller/policy/completed_document.h"
#include "controller/policy/failing_tests.h"
#include "controller/policy/interpretation.h"
#include "policy/conversion.h"
#include "store/state/state.h"

#include <algorithm>
#include <utility>

namespace neuwerk::daemon {

namespace {

constexpr std::int64_t ms_per_s = 1000;

constexpr std::string_view not_stored = "the policy was not stored and is not enforced";
constexpr std::string_view perhaps_stored = "it is not known yet whether the policy was stored; if it was, "
					    "it will be enforced, and policy status shows it";

// Returns the YAML text as a reader of the repository gets it.
std::string shown_yaml(const PolicyRecord &record)
{
	return record.language == policy::language_version
		       ? record.yaml
		       : policy::yaml_with_conversions(record.yaml, record.document);
}

// Ignores case and surrounding blanks.
bool same_name(std::string_view a, std::string_view b)
{
	return lower(trimmed(a)) == lower(trimmed(b));
}

bool takes_name(const PolicyWrite &write, const PolicyRecord &current)
{
	return write.name && current.name && !same_name(*write.name, *current.name);
}

} // namespace

// A retry can arrive while the first attempt is being committed, and then conflicts with it.
Result<PolicyWritten> RevisionWriter::once(const std::string &request,
					   const std::function<Result<PolicyWritten>()> &act)
{
	catch_up();
	auto before = NW_TRY(done_before(request));
	if (before)
		return std::move(*before);
	auto done = act();
	if (!done && done.error().kind == ErrorKind::conflict)
		if (auto first = done_before(request); first && *first)
			return std::move(**first);
	return done;
}

Result<std::optional<PolicyWritten>> RevisionWriter::done_before(const std::string &request) const
{
	if (request.empty() || !current_.repository)
		return std::nullopt;
	const auto history = NW_TRY(current_.repository->history());
	const auto found = std::ranges::find(history, request, &PolicyRecord::request);
	if (found == history.end() || found->time < remembered_since())
		return std::nullopt;
	auto record = NW_TRY(current_.repository->at(found->revision));
	return result_of(std::move(record));
}

Result<bool> RevisionWriter::confirmed_before(const std::string &request) const
{
	if (request.empty() || !current_.repository)
		return false;
	const auto history = NW_TRY(current_.repository->history());
	const auto found = std::ranges::find(history, request, &PolicyRecord::confirm_request);
	return found != history.end() && found->confirm_time >= remembered_since();
}

std::string RevisionWriter::remembered_since() const
{
	return format_time(deps_.now_ms() - api::answer_memory_ms);
}

PolicyWritten RevisionWriter::result_of(PolicyRecord record, std::vector<std::string> warnings) const
{
	const bool is_pending = activator_.is_pending(record.revision);
	return {.record = std::move(record),
		.activation_pending = is_pending,
		.generation = deps_.enforcer.generation(),
		.warnings = std::move(warnings)};
}

PolicyWritten RevisionWriter::unchanged(std::vector<std::string> warnings) const
{
	return {.record = current_.state.record,
		.unchanged = true,
		.generation = deps_.enforcer.generation(),
		.warnings = std::move(warnings)};
}

// The previous leader may have committed a revision that this node has not read yet. A write that is based on
// the older state would be rejected as a lost update.
void RevisionWriter::catch_up()
{
	if (deps_.leads)
		repository_changed();
}

void RevisionWriter::retry_read()
{
	if (!read_error_.empty() && deps_.clock.now() >= reading_retry_.due)
		repository_changed();
}

// This node's own writes are current already. Another node's revision becomes current before it is enforced,
// so that the readiness check can report both revisions.
void RevisionWriter::repository_changed()
{
	if (!current_.repository)
		return;
	auto now = current_.repository->head();
	const auto is_known = [&] {
		return now->version_key == current_.state.version_key &&
		       now->confirmation_key == current_.state.confirmation_key;
	};
	if (now && !is_known() && now->record.delta.base == 0)
		now = current_.repository->read();
	if (!now) {
		read_error_ = text("policy records: ", now.error().what);
		reading_retry_.postpone(deps_.clock);
		return log::error(read_error_);
	}
	read_error_.clear();
	reading_retry_ = {};
	if (is_known())
		return;
	if (committing_ && now->record == *committing_)
		return; // store() handles this commit when its wait ends.
	// In a leaderless cluster the winner of a conflict can take the number of the loser, or a lower one.
	const PolicyRecord &next = now->record;
	if (next.revision <= current_.state.record.revision && next.delta.base == 0 &&
	    (current_.state.record.delta.base != 0 || !current_.document.equals(next.document) ||
	     next.mode != current_.state.record.mode)) {
		activator_.forget_revision();
		current_.document.forget_summary();
	}
	const bool is_enforced = now->record.revision == activator_.enforced_revision();
	current_.state = std::move(*now);
	confirmation_retry_ = {};
	if (is_enforced)
		return;
	activator_.activate_or_retry();
}

Result<> RevisionWriter::check_preconditions(const PolicyWrite &write) const
{
	const PolicyRecord &now = current_.state.record;
	if (!current_.repository)
		return fail(ErrorKind::unavailable, "the policy records are not open yet: starting");
	if (write.confirm_s && (*write.confirm_s < 1 || *write.confirm_s > confirm_max_s))
		return fail(ErrorKind::invalid_argument,
			    text("confirm: ", *write.confirm_s, " is not a number of seconds from 1 to ",
				 confirm_max_s));
	if (write.expected_revision && *write.expected_revision != now.revision)
		return fail(ErrorKind::conflict, text("policy: expected revision ", *write.expected_revision,
						      ", but the current revision is ", now.revision,
						      "; fetch the policy and retry"));
	if (current_.state.confirmation && !write.confirm_s)
		return fail(ErrorKind::conflict,
			    text("policy: revision ", current_.state.confirmation->revision,
				 " is awaiting confirmation: confirm it, roll back to revision ",
				 current_.state.confirmation->previous_revision, ", or write with confirm"));
	return {};
}

PolicyRecord RevisionWriter::successor(const PolicyWrite &write, std::string stored) const
{
	const PolicyRecord &before = current_.state.record;
	const std::string now = format_time(deps_.now_ms());
	PolicyRecord next;
	next.id = before.id;
	next.created_at = before.created_at;
	next.revision = before.revision + 1;
	next.name = write.name;
	next.mode = write.mode;
	next.language = language_after(before, current_.repository);
	next.has_conversions = stored.empty() ? before.has_conversions : policy::has_conversions(stored);
	next.document = std::move(stored);
	next.author = write.author;
	next.message = write.message;
	next.source = write.source;
	next.time = now;
	next.request = write.request;
	next.rollout = write.rollout;
	if (before.revision == 0)
		next.created_at = now;
	// The legacy routes identify a policy by its id. A new name gets a new id, so that deleting the old
	// policy afterwards finds nothing.
	if (write.name && (!before.name || takes_name(write, before))) {
		next.id = crypto::random_uuid();
		next.created_at = now;
	}
	return next;
}

std::optional<Confirmation> RevisionWriter::requested_confirmation(const PolicyWrite &write) const
{
	if (!write.confirm_s)
		return std::nullopt;
	return Confirmation{.revision = current_.state.record.revision + 1,
			    .previous_revision = current_.state.confirmation
							 ? current_.state.confirmation->previous_revision
							 : current_.state.record.revision,
			    .deadline_ms = deps_.now_ms() + *write.confirm_s * ms_per_s};
}

Result<PolicyWritten> RevisionWriter::apply(const PolicyWrite &write, const PolicyConfig &config)
{
	NW_TRY(check_preconditions(write));
	if (is_from_program(write))
		(void)current_.document.load(); // An unreadable document must not block its replacement.
	if (!is_from_program(write) || !completed_document(write.document, current_.state.record.document))
		current_.document.unload_if_large();
	activator_.make_room_for(write.document);
	auto prepared = NW_TRY(prepare_policy(compiler_, current_, write, config));
	PolicyRecord next = successor(write, std::move(prepared.stored));
	next.language = prepared.language;
	next.yaml = std::move(prepared.yaml);
	const bool means_the_same = current_.state.record.revision != 0 &&
				    current_.document.equals(next.document) &&
				    next.mode == current_.state.record.mode;
	// A rename is allowed. With other content, the client may be trying to create a second policy.
	if (takes_name(write, current_.state.record) && !means_the_same)
		return fail(ErrorKind::conflict,
			    text("policy name already exists: ", *current_.state.record.name));
	// Only the YAML text has comments and the names of presets.
	const bool may_change_text =
		!next.yaml.empty() && next.yaml != current_.state.record.yaml &&
		(!means_the_same || shown_yaml(next) != shown_yaml(current_.state.record)) &&
		(next.yaml + current_.state.record.yaml).find_first_of("#@") != std::string::npos;
	const bool is_same = means_the_same && !may_change_text && next.name == current_.state.record.name;
	// The history must show which version of policy.url was loaded, even if the policy stays the same.
	const bool records_version = write.source == "url" && !write.request.empty();
	if (!is_same || write.confirm_s || records_version)
		return commit(std::move(next), std::move(prepared), config, requested_confirmation(write));
	// The revision stays, but it may be pending, or the policy section may have changed.
	if (!activator_.is_current() || config != compiler_.config.policy)
		NW_TRY(activator_.reconfigure(std::move(prepared.effective), config));
	return unchanged(std::move(prepared.warnings));
}

Result<PolicyWritten> RevisionWriter::commit(PolicyRecord next, PreparedPolicy prepared,
					     const PolicyConfig &config,
					     const std::optional<Confirmation> &confirmation)
{
	const auto bank =
		NW_TRY(activator_.fill(prepared.compiled, compiler_.context(config, compiler_.facts)));
	PackablePolicy effective(std::move(prepared.effective));
	if (next.document.size() >= large_document_bytes) // The store makes copies of the document.
		effective.pack();
	give_back_if_large(next.document.size());
	NW_TRY(store_for_client(next, confirmation));
	log_test_warnings(next.revision, prepared.warnings);
	activator_.finish_write(bank, std::move(effective), prepared.compiled, config,
				{next.revision, next.id});
	return result_of(std::move(next), std::move(prepared.warnings));
}

// A commit without an acknowledgement may still have succeeded, so a failure is checked against the
// repository.
Result<> RevisionWriter::store(const PolicyRecord &next, const std::optional<Confirmation> &confirmation)
{
	current_.document.unload_if_large();
	const PolicyState before = current_.state;
	committing_ = &next;
	auto committed =
		deps_.run_blocking([&] { return current_.repository->commit(before, next, confirmation); });
	committing_ = nullptr;
	if (!committed) {
		repository_changed();
		return is_stored(next) ? Result<>{} : committed;
	}
	if (current_.state.version_key != before.version_key) // another node has written after it
		return {};
	current_.state = {.record = next,
			  .confirmation = confirmation,
			  .version_key = before.version_key + 1,
			  .confirmation_key = confirmation ? before.confirmation_key + 1 : 0};
	current_.document.unload_if_large();
	return {};
}

Result<> RevisionWriter::store_for_client(const PolicyRecord &next,
					  const std::optional<Confirmation> &confirmation)
{
	const auto recorded = store(next, confirmation);
	if (recorded)
		return {};
	return in_context(recorded.error().kind == ErrorKind::unavailable ? perhaps_stored : not_stored,
			  recorded.error());
}

bool RevisionWriter::is_stored(const PolicyRecord &record) const
{
	auto found = current_.repository->at(record.revision);
	if (found && record.document.empty())
		found->document.clear();
	if (found && (record.document.empty() || record.language != policy::language_version))
		found->yaml = record.yaml;
	return found && *found == record;
}

Result<PolicyRecord> RevisionWriter::record_at(std::uint64_t revision) const
{
	if (!current_.repository)
		return fail(ErrorKind::unavailable, "the policy records are not open yet: starting");
	if (revision != 0)
		return current_.repository->at(revision);
	PolicyRecord first;
	first.id = nil_uuid;
	first.document = first_document;
	return first;
}

// Builds the next record from the document, mode and name of an old one. The id is not restored.
PolicyRecord RevisionWriter::restoring(const PolicyRecord &old, std::string author, std::string message,
				       std::string source) const
{
	PolicyWrite write{.document = {}, .author = std::move(author), .message = std::move(message)};
	write.source = std::move(source);
	write.name = old.name;
	write.mode = old.mode;
	PolicyRecord next = successor(write, old.document);
	const bool has_newer_keys = next.language != policy::language_version && next.has_conversions;
	next.yaml = has_newer_keys && !old.yaml.empty() ? policy::yaml_in_language_1(old.yaml) : old.yaml;
	return next;
}

// Commits `next` even if it cannot be enforced now, because its policy was active before.
Result<PolicyWritten> RevisionWriter::force_rollback(const PolicyRecord &next)
{
	NW_TRY(store(next, std::nullopt));
	if (activator_.is_pending(next.revision))
		activator_.activate_or_retry();
	return result_of(next);
}

// Several administrators can have changes under one confirmation.
std::vector<std::string> RevisionWriter::rollback_warnings() const
{
	std::vector<std::string> warnings;
	const std::optional<Confirmation> &pending = current_.state.confirmation;
	if (!pending || !current_.repository)
		return warnings;
	for (const PolicyRecord &record :
	     current_.repository->history().value_or(std::vector<PolicyRecord>()))
		if (record.revision > pending->previous_revision)
			warnings.push_back(text("the rollback removes the unconfirmed revision ",
						record.revision, " by ", record.author,
						record.message.empty() ? "" : ": ", record.message));
	return warnings;
}

void RevisionWriter::roll_back_unconfirmed()
{
	if (!current_.state.confirmation || deps_.now_ms() < current_.state.confirmation->deadline_ms ||
	    deps_.clock.now() < confirmation_retry_.due || !deps_.is_leader())
		return;
	const Confirmation over = *current_.state.confirmation;
	confirmation_retry_.postpone(deps_.clock);
	const std::vector<std::string> removed = rollback_warnings();
	const auto previous = record_at(over.previous_revision);
	const auto returned =
		previous ? force_rollback(restoring(*previous, daemon_author,
						    text("revision ", over.revision,
							 " was not confirmed in time: back to revision ",
							 over.previous_revision),
						    "confirm-timeout"))
			 : std::unexpected(previous.error());
	if (!returned) {
		activator_.set_last_error(text("revision ", over.revision,
					       " was not confirmed and the previous policy is not back yet: ",
					       returned.error().what));
		return log::error(activator_.last_error());
	}
	confirmation_retry_ = {};
	log::warning(returned->record.message);
	std::ranges::for_each(removed, log::warning);
}

Result<PolicyWritten> RevisionWriter::roll_back(std::uint64_t revision, const std::string &author,
						const std::string &message, const std::string &request)
{
	return once(request, [&] { return go_back(revision, author, message, request); });
}

Result<PolicyWritten> RevisionWriter::take_back(std::uint64_t revision, const std::string &author,
						const std::string &message, const std::string &request)
{
	return once(request, [&]() -> Result<PolicyWritten> {
		if (current_.state.record.revision != revision)
			return fail(ErrorKind::conflict,
				    text("policy: expected revision ", revision,
					 ", but the current revision is ", current_.state.record.revision,
					 "; fetch the policy and retry"));
		if (revision < 2)
			return fail(ErrorKind::conflict, "policy: there is no revision before this one");
		return go_back(current_.state.confirmation ? current_.state.confirmation->previous_revision
							   : revision - 1,
			       author, message, request);
	});
}

Result<PolicyWritten> RevisionWriter::go_back(std::uint64_t revision, const std::string &author,
					      const std::string &message, const std::string &request)
{
	const auto old = NW_TRY(record_at(revision));
	if (current_.state.confirmation && current_.state.confirmation->previous_revision != revision)
		return fail(ErrorKind::conflict,
			    text("policy: revision ", current_.state.confirmation->revision,
				 " is awaiting confirmation: confirm it, or roll back to revision ",
				 current_.state.confirmation->previous_revision));
	PolicyWrite write{.document = old.document, .author = author, .message = message};
	write.source = "rollback";
	write.name = old.name;
	write.mode = old.mode;
	if (write.message.empty())
		write.message = text("back to revision ", revision);
	activator_.make_room_for(write.document);
	auto prepared = prepare_policy(compiler_, current_, write, compiler_.config.policy);
	if (!prepared)
		return in_context(text("policy revision ", revision), prepared.error());
	std::ranges::move(rollback_warnings(), std::inserter(prepared->warnings, prepared->warnings.begin()));
	PolicyRecord next = restoring(old, write.author, write.message, write.source);
	next.request = request;
	return commit(std::move(next), std::move(*prepared), compiler_.config.policy, std::nullopt);
}

Result<> RevisionWriter::confirm(const std::string &author, const std::string &request)
{
	catch_up();
	if (const auto before = confirmed_before(request); !before)
		return std::unexpected(before.error());
	else if (*before)
		return {};
	if (!current_.repository || !current_.state.confirmation)
		return fail(ErrorKind::conflict, "policy: no revision is awaiting confirmation");
	const PolicyState before = current_.state;
	PolicyRecord confirmed = before.record;
	confirmed.confirm_request = request;
	confirmed.confirm_time = format_time(deps_.now_ms());
	auto outcome =
		deps_.run_blocking([&] { return current_.repository->confirm(before, confirmed, author); });
	repository_changed(); // Another node may also have written a policy meanwhile.
	if (!outcome && !is_stored(confirmed) && !confirmed_before(request).value_or(false))
		return outcome;
	log::info(text("policy revision ", confirmed.revision, " was confirmed by ", author));
	return {};
}

Result<> RevisionWriter::reset(const std::string &id, const std::string &author, const std::string &request)
{
	const auto written = once(request, [&]() -> Result<PolicyWritten> {
		if (!current_.state.record.name || current_.state.record.id != id)
			return fail(ErrorKind::not_found, "policy not found");
		PolicyWrite write{.document = first_document, .author = author, .message = {}};
		write.is_by_hand = true; // the whole policy: tests and notes are deleted too
		write.request = request;
		write.message = text("deleted policy ", *current_.state.record.name);
		return apply(write, compiler_.config.policy);
	});
	return written ? Result<>{} : std::unexpected(written.error());
}

} // namespace neuwerk::daemon
