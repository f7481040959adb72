// Keeps the enforced policy in step with the current revision and with the inputs of the compiler.
#include "controller/policy/policy_activator.h"

#include "base/heap.h"
#include "base/log.h"
#include "base/timestamps.h"
#include "controller/config/balancer_addresses.h"
#include "controller/policy/effective_policy.h"
#include "policy/conversion.h"

#include <utility>

namespace neuwerk::daemon {

namespace {

// The balancer's addresses are on no data port, but packets to them are for this host too.
Result<dataplane::Settings> datapath_settings(const Config &config, const Facts &facts)
{
	return settings_of(config.dataplane, facts).transform([&](dataplane::Settings settings) {
		for (const Address &address : config.of<BalancerAddresses>().all)
			if (std::ranges::count(settings.own_addresses, address) == 0)
				settings.own_addresses.push_back(address);
		return settings;
	});
}

} // namespace

Result<> PolicyActivator::configure(const Config &config, Facts facts)
{
	const auto settings = NW_TRY(datapath_settings(config, facts));
	NW_TRY(deps_.enforcer.configure(settings));
	compiler_.config = config;
	compiler_.facts = std::move(facts);
	return {};
}

Result<> PolicyActivator::surroundings_changed(Facts facts)
{
	if (facts == compiler_.facts)
		return {};
	const auto settings = NW_TRY(datapath_settings(compiler_.config, facts));
	NW_TRY(deps_.enforcer.configure(settings));
	const bool same_networks = compile_context_of(compiler_.config, facts).internal ==
				   compile_context_of(compiler_.config, compiler_.facts).internal;
	if (!same_networks)
		NW_TRY(republish(facts));
	compiler_.facts = std::move(facts);
	return {};
}

Result<> PolicyActivator::resolvers_changed(policy::Resolvers resolvers)
{
	if (resolvers == compiler_.resolvers)
		return {};
	std::swap(resolvers, compiler_.resolvers);
	auto published = republish(compiler_.facts);
	if (!published)
		compiler_.resolvers = std::move(resolvers);
	return published;
}

Result<> PolicyActivator::sets_changed()
{
	return enforced_ ? republish(compiler_.facts) : Result<>();
}

Result<> PolicyActivator::republish(const Facts &facts)
{
	fill_count_++; // A policy that is waiting for its commit was compiled from the old inputs.
	if (!enforced_)
		return {};
	return publish(enforced_->get(), compiler_.config.policy, facts,
		       deps_.generations.origin(deps_.enforcer.generation()));
}

Result<> PolicyActivator::reconfigure(model::Policy effective, const PolicyConfig &config)
{
	auto published = publish(std::move(effective), config, compiler_.facts, current_.origin());
	if (published)
		compiler_.config.policy = config;
	return published;
}

// A clock that was corrected backwards brings expired rules back.
void PolicyActivator::follow_expiry()
{
	const auto resolved = enforced_tables_ ? enforced_tables_->compiled().resolved() : nullptr;
	const std::int64_t now_s = deps_.now_ms() / 1000;
	if (!resolved || (resolved->from_s <= now_s && now_s < resolved->until_s) ||
	    deps_.clock.now() < expiry_retry_.due)
		return;
	expiry_retry_.postpone(deps_.clock);
	if (const auto published = sets_changed(); !published) {
		last_error_ = "an expired rule or set entry is still enforced: " + published.error().what;
		return log::error(last_error_);
	}
	expiry_retry_ = {};
	log::info(text("a rule or set entry has expired; generation ", deps_.enforcer.generation(),
		       " is active"));
}

bool PolicyActivator::is_overdue()
{
	constexpr std::int64_t grace_ms = 3000; // for the leader's rollback
	const auto &awaited = current_.state.confirmation;
	if (!awaited || !compiler_.config.cluster)
		return false;
	const std::int64_t deadline_ms = awaited->deadline_ms + grace_ms;
	if (std::exchange(timed_confirmation_, awaited) != awaited)
		confirmation_due_ =
			deps_.clock.now() +
			std::chrono::milliseconds(
				deadline_ms -
				parse_time_ms(current_.state.record.time).value_or(deps_.now_ms()));
	return deps_.now_ms() >= deadline_ms || deps_.clock.now() >= confirmation_due_;
}

// It also ends a fallback that a wrong clock has caused.
void PolicyActivator::follow_confirmation()
{
	if (is_overdue() != has_fallen_back() && !pending_)
		activate_or_retry();
}

Result<> PolicyActivator::fall_back(const Confirmation &overdue)
{
	const auto record = overdue.previous_revision == 0
				    ? PolicyRecord{.id = nil_uuid, .document = first_document}
				    : current_.repository->at(overdue.previous_revision);
	return record
		.and_then([&](const PolicyRecord &previous) {
			return effective_policy(previous, compiler_.config.policy);
		})
		.and_then([&](model::Policy effective) {
			(void)compiler_.sets.prepare(effective);
			return publish(std::move(effective), compiler_.config.policy, compiler_.facts,
				       {record->revision, record->id});
		})
		.transform([&] {
			pending_.reset();
			has_fallen_back_ = true;
			last_error_ = text("revision ", overdue.revision,
					   " was not confirmed in time: this node enforces revision ",
					   enforced_revision_, " until it reaches the cluster");
			log::warning(last_error_);
		});
}

// Starts from the stored record, because the inactive bank may have been reused.
Result<> PolicyActivator::activate()
{
	if (const auto &awaited = current_.state.confirmation; awaited && is_overdue())
		return fall_back(*awaited);
	if (std::exchange(has_fallen_back_, false))
		last_error_.clear();
	if (replay_edits_())
		return {};
	auto effective = current_.document.load().and_then([&] {
		make_room_for(current_.state.record.document);
		return effective_policy(current_.state.record, compiler_.config.policy);
	});
	if (!effective)
		return in_context(text("policy revision ", current_.state.record.revision),
				  effective.error());
	NW_TRY(compiler_.sets.check_lists(*effective));
	(void)compiler_.sets.prepare(*effective);
	NW_TRY(publish(std::move(*effective), compiler_.config.policy, compiler_.facts, current_.origin()));
	log::info(text("policy revision ", enforced_revision_, " is active as generation ",
		       deps_.enforcer.generation()));
	return {};
}

void PolicyActivator::activate_or_retry()
{
	if (const auto activated = activate(); !activated)
		schedule_retry(activated.error());
}

void PolicyActivator::retry()
{
	if (pending_ && deps_.clock.now() >= activation_retry_.due) {
		activation_retry_.postpone(deps_.clock);
		activate_or_retry();
	}
}

void PolicyActivator::schedule_retry(const Error &error)
{
	if (!pending_ || pending_->revision != current_.state.record.revision) {
		pending_ = Activation{.revision = current_.state.record.revision,
				      .since_ms = deps_.now_ms(),
				      .attempt_count = 0,
				      .last_error = {}};
		activation_retry_ = {};
		activation_retry_.postpone(deps_.clock);
	}
	pending_->attempt_count++;
	pending_->last_error = error.what;
	last_error_ = error.what;
	log::error(text("policy revision ", pending_->revision, " is committed but not enforced (attempt ",
			pending_->attempt_count, "): ", error.what));
}

void PolicyActivator::make_room_for(std::string_view document)
{
	if (!enforced_ || document.size() < large_document_bytes)
		return;
	enforced_->pack();
	give_back_if_large(document.size());
}

bool PolicyActivator::attribute_to_current()
{
	const PolicyRecord &record = current_.state.record;
	deps_.generations.attribute(deps_.enforcer.generation(), record.revision, record.id);
	enforced_revision_ = record.revision;
	auto exact = effective_policy(record, compiler_.config.policy);
	if (!exact || exact->default_mode != model::Mode::enforce)
		return false;
	enforced_.emplace(std::move(*exact));
	return true;
}

Result<> PolicyActivator::publish(model::Policy effective, const PolicyConfig &config, const Facts &facts,
				  PolicyOrigin origin)
{
	const auto compiled = NW_TRY(compiler_.compile_for_swap(effective, config, facts));
	return install(std::move(effective), compiled, compiler_.context(config, facts), std::move(origin));
}

Result<> PolicyActivator::install(model::Policy effective, const policy::CompiledPolicy &compiled,
				  policy::Surroundings compiled_for, PolicyOrigin origin)
{
	const auto bank = NW_TRY(fill(compiled, std::move(compiled_for)));
	return swap_policy(std::move(effective), compiled, bank.generation, std::move(origin));
}

Result<PolicyActivator::FilledBank> PolicyActivator::fill(const policy::CompiledPolicy &compiled,
							  policy::Surroundings compiled_for)
{
	filled_for_ = std::move(compiled_for);
	const FilledBank bank{deps_.enforcer.generation() + 1, ++fill_count_};
	return deps_.enforcer.prepare(compiled, bank.generation).transform([&] { return bank; });
}

// The revision is committed, so a failure is retried and not returned. During the commit, the control thread
// may have reused the bank for changed networks or for another node's revision.
void PolicyActivator::finish_write(FilledBank bank, PackablePolicy effective,
				   const policy::CompiledPolicy &compiled, const PolicyConfig &config,
				   const PolicyOrigin &origin)
{
	const bool is_reconfigured = config != compiler_.config.policy;
	compiler_.config.policy = config;
	if (bank.fill_count != fill_count_ || !compiler_.sets.prepare_swap(compiled.resolved())) {
		if (is_reconfigured || is_pending(origin.revision))
			activate_or_retry();
		return;
	}
	if (const auto swapped = swap_policy(std::move(effective.get()), compiled, bank.generation, origin);
	    !swapped)
		return schedule_retry(swapped.error());
	last_error_.clear();
	log::info(text("policy revision ", enforced_revision_, " is active as generation ", bank.generation,
		       " (", current_.source(config), ')'));
}

bool PolicyActivator::swap_edit(FilledBank bank, PreparedEdit prepared, PolicyOrigin origin)
{
	if (bank.fill_count != fill_count_)
		return false;
	model::Policy &effective = enforced_->get();
	policy::RuleChange undo = policy::apply(effective, std::move(prepared.change));
	const policy::Editor &editor = prepared.step.editor;
	if (!swap_banks(prepared.step.keeps_names ? nullptr : &effective, editor.compiled().names_alone(),
			bank.generation, std::move(origin))) {
		policy::apply(effective, std::move(undo));
		return false;
	}
	deps_.generations.set_enforced(bank.generation, editor.compiled());
	enforced_tables_ = editor;
	last_error_.clear();
	log::info(text("policy revision ", enforced_revision_, " is active as generation ", bank.generation,
		       ": one rule changed"));
	return true;
}

Result<> PolicyActivator::swap_policy(model::Policy effective, const policy::CompiledPolicy &compiled,
				      std::uint32_t generation, PolicyOrigin origin)
{
	NW_TRY(swap_banks(&effective, compiled, generation, std::move(origin)));
	converted_openings_.clear();
	for (policy::Opening &opening : policy::converted_openings(effective))
		converted_openings_.push_back(std::move(opening.what));
	enforced_.emplace(std::move(effective));
	deps_.generations.set_enforced(generation, compiled);
	enforced_tables_.emplace(compiled); // last, so that the old tables are freed outside that lock
	return {};
}

// A pending activation stays pending if this swap only recompiles an older revision.
Result<> PolicyActivator::swap_banks(const model::Policy *effective, const policy::CompiledPolicy &compiled,
				     std::uint32_t generation, PolicyOrigin origin)
{
	origin.since_ms = deps_.now_ms();
	deps_.generations.add(generation, compiled, origin); // Events can follow the swap immediately.
	NW_TRY(deps_.flip ? deps_.flip(effective ? &compiled.effective(*effective) : nullptr, filled_for_,
				       generation)
			  : deps_.enforcer.flip(generation));
	compiler_.sets.on_active(compiled.resolved());
	enforced_revision_ = origin.revision;
	enforced_since_ms_ = origin.since_ms;
	if (enforced_revision_ == current_.state.record.revision)
		pending_.reset();
	return {};
}

} // namespace neuwerk::daemon
