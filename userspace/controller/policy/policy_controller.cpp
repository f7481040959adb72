// What happens by itself: the start, changes of the surroundings, retries, deadlines.
#include "controller/policy/policy_controller.h"

#include "base/error_cause.h"
#include "base/heap.h"
#include "base/log.h"
#include "base/text.h"
#include "base/crypto/crypto.h"
#include "controller/policy/effective_policy.h"

#include <algorithm>
#include <utility>

namespace neuwerk::daemon {

namespace {

constexpr const char *our_name = "neuwerkd"; // author of what nobody asked for

tl::unexpected<Error> in_context(std::string_view context, const Error &error)
{
	return fail(error.kind, text(context, ": ", error.what));
}

// Names the key that sets an exceeded limit. The compiler does not know the configuration.
std::string table_size_hint(ErrorCause cause)
{
	if (cause != ErrorCause::too_many_nodes && cause != ErrorCause::too_many_decisions)
		return {};
	return text("; a larger dataplane.policy_",
		    cause == ErrorCause::too_many_nodes ? "nodes" : "decisions",
		    " raises the limit, after `neuwerkd uninstall`");
}

} // namespace

PolicyController::PolicyController(Parts parts) : parts_(std::move(parts))
{
	state_.record.document = first_document;
	state_.record.id = nil_uuid;
}

Result<> PolicyController::start(const Config &config, Facts facts)
{
	const auto settings = settings_of(config.dataplane, facts);
	if (!settings)
		return tl::unexpected(settings.error());
	if (auto configured = parts_.enforcer.configure(*settings); !configured)
		return configured;
	config_ = config;
	facts_ = std::move(facts);
	if (config.subscription)
		return {}; // its cache is signed, the copy is not

	const std::uint32_t pinned = parts_.enforcer.generation();
	const bool is_copy_stale = parts_.copy.may_be_older_than(pinned);
	const auto pinned_origin = parts_.copy.take_mark(pinned);
	if (is_copy_stale)
		return {}; // The last process ended between a swap and its copy.
	const auto copy = parts_.copy.load();
	if (!copy) {
		log::error(text("policy copy: ", copy.error().what,
				"; the pinned policy stays active until the records are read"));
		return {};
	}
	if (!*copy)
		return {};
	auto policy = policy::parse(**copy, policy::Syntax::json);
	const auto published = policy ? publish(std::move(*policy), config_.policy, facts_, origin())
				      : tl::unexpected(policy.error());
	if (!published) {
		log::error(text(parts_.copy.path(), ": ", published.error().what,
				"; the pinned policy stays active until the records are read"));
		return {};
	}
	enforced_copy_ = crypto::sha256(**copy);
	// If this fails, the next start keeps the pinned policy.
	(void)parts_.copy.mark(PolicyFileCache::any_generation, {});
	if (pinned_origin) {
		// Denials that nobody has read yet name group and rule by their places in the document, which
		// are the same whatever networks it is compiled for.
		const std::uint32_t now = parts_.enforcer.generation();
		parts_.generations.add(pinned, *parts_.generations.find(now), *pinned_origin);
		parts_.generations.attribute(now, pinned_origin->revision, pinned_origin->policy_id);
	}
	return {};
}

Result<> PolicyController::open_repository(PolicyRepository &repository)
{
	if (!repository_ && !enforced_copy_.empty()) { // The next generation may enforce another policy.
		const std::uint32_t generation = parts_.enforcer.generation();
		(void)parts_.copy.take_mark(generation); // A removal also works on a full disk.
		(void)parts_.copy.mark(generation, {});
	}
	repository_ = &repository;
	auto state = repository.read();
	if (!state)
		return in_context("policy records", state.error());
	state_ = std::move(*state);
	if (state_.record.revision == 0)
		return leads() ? take_over() : activate(); // what this node had is not the cluster's
	const auto copy = document_of_effect(state_.record, config_.policy);
	if (copy && crypto::sha256(*copy) == enforced_copy_ && enforced_) {
		// The copy was up to date: what is in force since start() is this revision.
		parts_.generations.attribute(parts_.enforcer.generation(), state_.record.revision,
					     state_.record.id);
		enforced_revision_ = state_.record.revision;
		if (auto exact = effective_policy(state_.record, config_.policy);
		    exact && exact->default_mode == model::Mode::enforce) {
			enforced_.emplace(std::move(*exact));
			return {};
		}
	}
	enforce();
	return {};
}

// The first start with records: what an earlier version applied, else policy.file, else nothing.
Result<> PolicyController::take_over()
{
	const auto copy = parts_.copy.load();
	if (!copy)
		return in_context("policy copy", copy.error());
	PolicyWrite write{.document = {}, .author = our_name, .message = {}};
	Result<std::string> document;
	if (*copy) {
		write.document = **copy;
		write.source = "import";
		write.message = text("taken over from ", parts_.copy.path());
	} else if (!config_.policy.file.empty()) {
		document = parts_.files.read(config_.policy.file);
		if (!document)
			return in_context("policy.file", document.error());
		write.document = *document;
		write.is_yaml = policy::syntax_of(write.document) == policy::Syntax::yaml;
		write.source = "init";
		write.message = text("first start with ", config_.policy.file);
	} else {
		return activate(); // the policy from before the first write
	}
	const auto written = apply(write, config_.policy);
	if (!written)
		return in_context(*copy ? parts_.copy.path() : config_.policy.file, written.error());
	return {};
}

Result<PolicyWritten> PolicyController::reload(const Config &fresh)
{
	if (!fresh.policy.file.empty()) {
		PolicyWrite write{.document = {}, .author = our_name, .message = {}};
		const auto document = parts_.files.read(fresh.policy.file);
		if (!document)
			return in_context("policy.file", document.error());
		write.document = *document;
		write.is_yaml = policy::syntax_of(write.document) == policy::Syntax::yaml;
		write.source = "file";
		write.message = text("reload of ", fresh.policy.file);
		auto written = apply(write, fresh.policy);
		return written ? written : in_context(fresh.policy.file, written.error());
	}
	const auto effective =
		document_.load().and_then([&] { return effective_policy(state_.record, fresh.policy); });
	if (!effective)
		return tl::unexpected(effective.error());
	if (const auto published = publish(*effective, fresh.policy, facts_, origin()); !published)
		return tl::unexpected(published.error());
	config_.policy = fresh.policy;
	return PolicyWritten{.record = state_.record,
			     .unchanged = true,
			     .generation = parts_.enforcer.generation(),
			     .warnings = {}};
}

Result<> PolicyController::surroundings_changed(Facts facts)
{
	if (facts == facts_)
		return {};
	const auto settings = settings_of(config_.dataplane, facts);
	if (!settings)
		return tl::unexpected(settings.error());
	if (auto configured = parts_.enforcer.configure(*settings); !configured)
		return configured;
	const bool same_networks =
		compile_context_of(config_, facts).internal == compile_context_of(config_, facts_).internal;
	if (!same_networks)
		fill_count_++; // a policy that waits for its commit was compiled for the old ones
	if (!same_networks && enforced_)
		if (auto published = publish(enforced_->get(), config_.policy, facts,
					     parts_.generations.origin(parts_.enforcer.generation()));
		    !published)
			return published;
	facts_ = std::move(facts);
	return {};
}

Result<> PolicyController::resolvers_changed(policy::Resolvers resolvers)
{
	if (resolvers == resolvers_)
		return {};
	fill_count_++;
	std::swap(resolvers, resolvers_);
	auto published = enforced_ ? publish(enforced_->get(), config_.policy, facts_,
					     parts_.generations.origin(parts_.enforcer.generation()))
				   : Result<>();
	if (!published)
		resolvers_ = std::move(resolvers);
	return published;
}

Result<> PolicyController::sets_changed()
{
	if (!enforced_)
		return {};
	fill_count_++;
	return publish(enforced_->get(), config_.policy, facts_,
		       parts_.generations.origin(parts_.enforcer.generation()));
}

// A clock that was corrected backwards brings expired rules back.
void PolicyController::follow_expiry()
{
	const auto resolved = enforced_tables_ ? enforced_tables_->compiled().resolved() : nullptr;
	const std::int64_t now_s = parts_.now_ms() / 1000;
	if (!resolved || (resolved->from_s <= now_s && now_s < resolved->until_s) ||
	    parts_.clock.now() < expiry_retry_.due)
		return;
	pause(expiry_retry_);
	if (const auto published = sets_changed(); !published) {
		last_error_ = "an expired rule or set entry is still enforced: " + published.error().what;
		return log::error(last_error_);
	}
	expiry_retry_ = {};
	log::info(text("a rule or set entry has expired; generation ", parts_.enforcer.generation(),
		       " is active"));
}

void PolicyController::retry()
{
	follow_expiry();
	if (!repository_)
		return;
	const Instant now = parts_.clock.now();
	if (!unread_.empty() && now >= reading_retry_.due)
		repository_changed();
	if (pending_ && now >= activation_retry_.due) {
		pause(activation_retry_);
		enforce();
	}
}

void PolicyController::tick()
{
	retry();
	if (!repository_)
		return;
	const Instant now = parts_.clock.now();
	if (state_.confirmation && parts_.now_ms() >= state_.confirmation->deadline_ms &&
	    now >= confirmation_retry_.due && leads())
		end_unconfirmed();
	if (is_copy_due() && now >= copy_retry_.due)
		write_copy();
	if (enforced_tables_ && enforced_tables_->is_edited() && is_in_force() && !is_compiling_ &&
	    now >= compile_due_)
		compile_anew();
}

// What this node wrote itself is in state_ already. Before the record is enforced it stands: readiness says
// "have, want" from here on.
void PolicyController::repository_changed()
{
	if (!repository_)
		return;
	auto now = repository_->head();
	const auto is_known = [&] {
		return now->version_key == state_.version_key &&
		       now->confirmation_key == state_.confirmation_key;
	};
	if (now && !is_known() && now->record.delta.base == 0)
		now = repository_->read();
	if (!now) {
		unread_ = text("policy records: ", now.error().what);
		pause(reading_retry_);
		return log::error(unread_);
	}
	unread_.clear();
	reading_retry_ = {};
	if (is_known())
		return;
	if (committing_ && now->record == *committing_)
		return; // record() is about to hear of it, too
	// In a leaderless cluster the winner of a conflict can take the number of the loser, or a lower one.
	const PolicyRecord &next = now->record;
	if (next.revision <= state_.record.revision && next.delta.base == 0 &&
	    (state_.record.delta.base != 0 || !document_.equals(next.document) ||
	     next.mode != state_.record.mode)) {
		enforced_revision_ = 0;
		document_.forget_summary();
	}
	const bool is_enforced = now->record.revision == enforced_revision_;
	state_ = std::move(*now);
	confirmation_retry_ = {};
	if (is_enforced)
		return;
	enforce();
}

void PolicyController::pause(Retry &retry)
{
	retry.due = parts_.clock.now() + retry.pause;
	retry.pause = std::min(retry.pause * 2, longest_retry);
}

// Nobody confirmed in time: the policy from before comes back, as a record like any other.
void PolicyController::end_unconfirmed()
{
	const Confirmation over = *state_.confirmation;
	pause(confirmation_retry_);
	const auto previous = record_at(over.previous_revision);
	const auto returned =
		previous ? write_back(returning(*previous, our_name,
						text("revision ", over.revision,
						     " was not confirmed in time: back to revision ",
						     over.previous_revision),
						"confirm-timeout"))
			 : tl::unexpected(previous.error());
	if (!returned) {
		last_error_ = text("revision ", over.revision,
				   " was not confirmed and the previous policy is not back yet: ",
				   returned.error().what);
		return log::error(last_error_);
	}
	confirmation_retry_ = {};
	log::warning(returned->record.message);
}

bool PolicyController::is_copy_due() const
{
	return state_.record.revision != 0 && copied_generation_ != parts_.enforcer.generation() &&
	       !pending_ && !is_copying_;
}

// Never ahead of the records: a start after a power loss would enforce the copy, and then go back to an older
// policy until the log is applied again. What is returned may run on any thread.
std::function<Result<>()> PolicyController::copying() const
{
	const std::uint32_t generation = parts_.enforcer.generation();
	return [&parts = parts_, repository = repository_, record = state_.record, config = config_.policy,
		generation]() -> Result<> {
		const auto loaded =
			record.document.empty() ? repository->at(record.revision) : PolicyRecord();
		if (!loaded)
			return tl::unexpected(loaded.error());
		const PolicyRecord &whole = record.document.empty() ? *loaded : record;
		const bool is_verbatim = whole.mode == "enforce";
		const auto copy = is_verbatim ? Result<std::string>() : document_of_effect(whole, config);
		auto done = copy ? repository->make_durable() : tl::unexpected(copy.error());
		if (done)
			done = parts.copy.replace(is_verbatim ? whole.document : *copy);
		if (done)
			done = parts.copy.mark(generation, parts.generations.origin(generation));
		return done;
	};
}

// The next edit does not wait for the copy of the one before.
void PolicyController::write_copy()
{
	const std::uint32_t generation = parts_.enforcer.generation();
	if (state_.record.delta.base == 0)
		return note_copy(generation, wait_for(copying()));
	is_copying_ = true;
	aside([this, generation, write = copying()]() -> std::function<void()> {
		return [this, generation, written = write()] {
			is_copying_ = false;
			note_copy(generation, written);
		};
	});
}

void PolicyController::finish_copy()
{
	is_copying_ = false;
	if (repository_ && state_.record.delta.base != 0 && is_copy_due())
		note_copy(parts_.enforcer.generation(), copying()());
}

void PolicyController::note_copy(std::uint32_t generation, const Result<> &written)
{
	if (written) {
		copied_generation_ = generation;
		copy_retry_ = {};
		return;
	}
	pause(copy_retry_);
	last_error_ = text("the copy of the policy is out of date: ", written.error().what);
	log::warning(last_error_);
}

// Enforces the record that stands, from the beginning: the inactive half may hold something else by now.
Result<> PolicyController::activate()
{
	if (follow_edits())
		return {};
	auto effective = document_.load().and_then([&] {
		make_room_for(state_.record.document);
		return effective_policy(state_.record, config_.policy);
	});
	if (!effective)
		return in_context(text("policy revision ", state_.record.revision), effective.error());
	if (auto arrived = sets_.check_lists(*effective); !arrived)
		return arrived;
	(void)sets_.prepare(*effective);
	if (auto published = publish(std::move(*effective), config_.policy, facts_, origin()); !published)
		return published;
	log::info(text("policy revision ", enforced_revision_, " is active as generation ",
		       parts_.enforcer.generation()));
	return {};
}

void PolicyController::enforce()
{
	if (const auto activated = activate(); !activated)
		wait_for_activation(activated.error());
}

void PolicyController::wait_for_activation(const Error &error)
{
	if (!pending_ || pending_->revision != state_.record.revision) {
		pending_ = Activation{.revision = state_.record.revision,
				      .since_ms = parts_.now_ms(),
				      .attempt_count = 0,
				      .last_error = {}};
		activation_retry_ = {};
		pause(activation_retry_);
	}
	pending_->attempt_count++;
	pending_->last_error = error.what;
	last_error_ = error.what;
	log::error(text("policy revision ", pending_->revision, " is committed but not enforced (attempt ",
			pending_->attempt_count, "): ", error.what));
}

// Packs the active rules before a large successor is parsed.
void PolicyController::make_room_for(std::string_view document)
{
	if (!enforced_ || document.size() < large_document_bytes)
		return;
	enforced_->pack();
	give_back_if_large(document.size());
}

// Compiles and puts in force.
Result<> PolicyController::publish(model::Policy effective, const PolicyConfig &config, const Facts &facts,
				   PolicyOrigin origin)
{
	const auto compiled = compile(effective, config, facts);
	if (!compiled)
		return tl::unexpected(compiled.error());
	const std::uint32_t generation = parts_.enforcer.generation() + 1;
	if (auto filled = fill(*compiled, generation, surroundings(config, facts)); !filled)
		return filled;
	return put_in_force(std::move(effective), *compiled, generation, std::move(origin));
}

Result<> PolicyController::fill(const policy::CompiledPolicy &compiled, std::uint32_t generation,
				policy::Surroundings compiled_for)
{
	filled_for_ = std::move(compiled_for);
	fill_count_++;
	return parts_.enforcer.prepare(compiled, generation);
}

Result<> PolicyController::put_in_force(model::Policy effective, const policy::CompiledPolicy &compiled,
					std::uint32_t generation, PolicyOrigin origin)
{
	if (auto switched = switch_to(&effective, compiled, generation, std::move(origin)); !switched)
		return switched;
	enforced_.emplace(std::move(effective));
	enforced_tables_.emplace(compiled);
	return {};
}

// What waits for its activation goes on waiting when it is an older record that is in force anew.
Result<> PolicyController::switch_to(const model::Policy *effective, const policy::CompiledPolicy &compiled,
				     std::uint32_t generation, PolicyOrigin origin)
{
	origin.since_ms = parts_.now_ms();
	parts_.generations.add(generation, compiled, origin); // before the flip: its first event may come
	if (auto flipped = parts_.flip ? parts_.flip(effective ? &compiled.effective(*effective) : nullptr,
						     filled_for_, generation)
				       : parts_.enforcer.flip(generation);
	    !flipped)
		return flipped;
	sets_.on_active(compiled.resolved());
	enforced_revision_ = origin.revision;
	enforced_since_ms_ = origin.since_ms;
	if (enforced_revision_ == state_.record.revision)
		pending_.reset();
	return {};
}

policy::Budget PolicyController::budget() const
{
	return {.nodes = config_.dataplane.sizes.policy_nodes,
		.decisions = config_.dataplane.sizes.policy_decisions};
}

policy::Surroundings PolicyController::surroundings(const PolicyConfig &config, const Facts &facts) const
{
	Config with;
	with.dataplane = config_.dataplane;
	with.policy = config;
	return {compile_context_of(with, facts).internal, resolvers_, config.nat_groups};
}

Result<policy::CompiledPolicy> PolicyController::compile(const model::Policy &policy,
							 const PolicyConfig &config, const Facts &facts) const
{
	auto compiled = (policy::uses_sets(policy) ? sets_.bind(policy) : policy::SetBindings())
				.and_then([&](policy::SetBindings &&bindings) {
					bindings.now_s = parts_.now_ms() / 1000;
					return policy::compile(policy, surroundings(config, facts), budget(),
							       bindings);
				});
	// Too much of a document is a fault of the document: resource_exhausted is for the disk.
	if (!compiled && compiled.error().kind == ErrorKind::resource_exhausted)
		return fail(ErrorKind::invalid_argument,
			    compiled.error().what + table_size_hint(compiled.error().cause));
	return compiled;
}

Result<policy::CompiledPolicy> PolicyController::compile(const model::Policy &policy) const
{
	return compile(policy, config_.policy, facts_);
}

PolicyStatus PolicyController::status() const
{
	return {.revision = state_.record.revision,
		.generation = parts_.enforcer.generation(),
		.enforced_revision = enforced_revision_,
		.enforced_since_ms = enforced_since_ms_,
		.pending = pending_,
		.confirmation = state_.confirmation,
		.last_error = last_error_,
		.unread = unread_};
}

std::string PolicyController::policy_source() const
{
	if (config_.subscription)
		return state_.record.revision == 0 ? "the boot policy" : "the control plane";
	const bool is_from_file = state_.record.source == "file" || state_.record.source == "init";
	if (is_from_file && !config_.policy.file.empty())
		return config_.policy.file;
	if (state_.record.revision != 0)
		return text(state_.record.source, " by ", state_.record.author);
	return enforced_copy_.empty() ? "built-in deny: nothing was applied yet" : parts_.copy.path();
}

} // namespace neuwerk::daemon
