// Decides when the policy cache is read and written. PolicyFileCache accesses the files.
#include "controller/policy/policy_cache_sync.h"

#include "base/crypto/crypto.h"
#include "base/log.h"
#include "controller/policy/effective_policy.h"
#include "policy/conversion.h"

namespace neuwerk::daemon {

void PolicyCacheSync::restore()
{
	const std::uint32_t pinned = deps_.enforcer.generation();
	const bool is_copy_stale = deps_.copy.may_be_older_than(pinned);
	const auto pinned_origin = deps_.copy.take_mark(pinned);
	if (is_copy_stale)
		return; // The last process ended between a swap and its copy.
	auto copy = deps_.copy.load();
	if (!copy) {
		log::error(text("policy copy: ", copy.error().what,
				"; the pinned policy stays active until the records are read"));
		return;
	}
	if (!*copy)
		return;
	**copy = policy::from_stored(std::move(**copy));
	auto policy = policy::parse(**copy, policy::Syntax::json);
	const auto published = policy ? activator_.reconfigure(std::move(*policy), compiler_.config.policy)
				      : std::unexpected(policy.error());
	if (!published) {
		log::error(text(deps_.copy.path(), ": ", published.error().what,
				"; the pinned policy stays active until the records are read"));
		return;
	}
	restored_hash_ = crypto::sha256(**copy);
	// If this fails, the next start keeps the pinned policy.
	(void)deps_.copy.mark(PolicyFileCache::any_generation, {});
	if (pinned_origin) {
		// Unread denials identify their group and rule by position in the document. The positions do
		// not depend on the networks that it is compiled for.
		const std::uint32_t now = deps_.enforcer.generation();
		deps_.generations.add(pinned, *deps_.generations.find(now), *pinned_origin);
		deps_.generations.attribute(now, pinned_origin->revision, pinned_origin->policy_id);
	}
}

bool PolicyCacheSync::has_restored_current() const
{
	const auto copy = document_of_effect(current_.state.record, compiler_.config.policy);
	const auto is_restored = [&](const std::string &text) {
		return crypto::sha256(text) == restored_hash_;
	};
	return copy &&
	       (is_restored(*copy) ||
		is_restored(policy::from_stored(policy::to_stored(*copy, current_.state.record.language))));
}

void PolicyCacheSync::limit_to_active_generation()
{
	const std::uint32_t generation = deps_.enforcer.generation();
	(void)deps_.copy.take_mark(generation); // A removal also works on a full disk.
	(void)deps_.copy.mark(generation, {});
}

bool PolicyCacheSync::is_outdated() const
{
	return current_.state.record.revision != 0 && copied_generation_ != deps_.enforcer.generation() &&
	       !activator_.pending() && !is_writing_;
}

// The task may run on any thread. It syncs the store first, so that the cache is never newer. Otherwise a
// start after a power loss would enforce the cache, and then an older policy until the log is replayed.
std::function<Result<>()> PolicyCacheSync::write_task() const
{
	const std::uint32_t generation = deps_.enforcer.generation();
	PolicyRecord enforced = current_.state.record;
	if (activator_.has_fallen_back())
		enforced = {.revision = activator_.enforced_revision(),
			    .document = activator_.enforced_revision() == 0 ? first_document : ""};
	return [&deps = deps_, repository = current_.repository, record = std::move(enforced),
		config = compiler_.config.policy, generation]() -> Result<> {
		const auto loaded =
			NW_TRY(record.document.empty() ? repository->at(record.revision) : PolicyRecord());
		const PolicyRecord &whole = record.document.empty() ? loaded : record;
		const bool is_verbatim = whole.mode == "enforce";
		const auto copy = is_verbatim ? Result<std::string>() : document_of_effect(whole, config);
		auto done = copy ? repository->make_durable() : std::unexpected(copy.error());
		if (done)
			done = deps.copy.replace(
				policy::to_stored(is_verbatim ? whole.document : *copy, whole.language));
		if (done)
			done = deps.copy.mark(generation, deps.generations.origin(generation));
		return done;
	};
}

// After an edit, the cache is written in the background so that the next edit does not wait.
void PolicyCacheSync::write_if_due()
{
	if (!is_outdated() || deps_.clock.now() < copy_retry_.due)
		return;
	const std::uint32_t generation = deps_.enforcer.generation();
	if (current_.state.record.delta.base == 0)
		return note_result(generation, deps_.run_blocking(write_task()));
	is_writing_ = true;
	deps_.run_in_background([this, generation, write = write_task()]() -> std::function<void()> {
		return [this, generation, written = write()] {
			is_writing_ = false;
			note_result(generation, written);
		};
	});
}

void PolicyCacheSync::finish()
{
	is_writing_ = false;
	if (current_.repository && current_.state.record.delta.base != 0 && is_outdated())
		note_result(deps_.enforcer.generation(), write_task()());
}

void PolicyCacheSync::note_result(std::uint32_t generation, const Result<> &written)
{
	if (written) {
		copied_generation_ = generation;
		copy_retry_ = {};
		return;
	}
	copy_retry_.postpone(deps_.clock);
	activator_.set_last_error(text("the copy of the policy is out of date: ", written.error().what));
	log::warning(activator_.last_error());
}

} // namespace neuwerk::daemon
