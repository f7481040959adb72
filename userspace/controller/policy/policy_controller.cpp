// Orders the steps that involve several classes: startup, reloads, ticks and distribution.
#include "controller/policy/policy_controller.h"

#include "base/crypto/crypto.h"
#include "base/heap.h"
#include "base/log.h"
#include "base/timestamps.h"
#include "controller/policy/effective_policy.h"
#include "policy/conversion.h"
#include "policy/transfer.h"

#include <utility>

namespace neuwerk::daemon {

Result<> PolicyController::start(const Config &config, Facts facts)
{
	auto configured = activator_.configure(config, std::move(facts));
	if (configured && !config.subscription) // A data plane has its own, signed cache.
		cache_.restore();
	return configured;
}

Result<> PolicyController::open_repository(PolicyRepository &repository)
{
	if (!current_.repository && cache_.is_restored()) // The next generation may enforce another policy.
		cache_.limit_to_active_generation();
	current_.repository = &repository;
	auto state = repository.read();
	if (!state)
		return in_context("policy records", state.error());
	current_.state = std::move(*state);
	if (current_.state.record.revision == 0) // A follower's earlier policy must not become the cluster's.
		return deps_.is_leader() ? write_first_revision() : activator_.activate();
	if (!cache_.has_restored_current() || !activator_.attribute_to_current())
		activator_.activate_or_retry();
	activator_.follow_confirmation();
	return {};
}

Result<> PolicyController::write_first_revision()
{
	const auto copy = deps_.copy.load();
	if (!copy)
		return in_context("policy copy", copy.error());
	PolicyWrite write{.document = {}, .author = daemon_author, .message = {}};
	Result<std::string> document;
	if (*copy) {
		write.document = **copy;
		write.source = "import";
		write.message = text("taken over from ", deps_.copy.path());
	} else if (!compiler_.config.policy.file.empty()) {
		document = deps_.files.read(compiler_.config.policy.file);
		if (!document)
			return in_context("policy.file", document.error());
		write.document = *document;
		write.is_yaml = policy::syntax_of(write.document) == policy::Syntax::yaml;
		write.source = "init";
		write.message = text("first start with ", compiler_.config.policy.file);
	} else {
		return activator_.activate(); // the policy from before the first write
	}
	const auto written = writer_.apply(write, compiler_.config.policy);
	if (!written)
		return in_context(*copy ? deps_.copy.path() : compiler_.config.policy.file, written.error());
	return {};
}

Result<PolicyWritten> PolicyController::write(const PolicyWrite &write)
{
	const LargeWork work(write.document.size());
	auto written = writer_.once(write.request, [&]() -> Result<PolicyWritten> {
		const std::optional<Confirmation> pending = current_.state.confirmation;
		auto done = write.target ? editor_.edit(write, *write.target)
					 : writer_.apply(write, compiler_.config.policy);
		if (done && pending && !done->unchanged)
			done->warnings.insert(
				done->warnings.begin(),
				text("revision ", pending->revision,
				     " is not confirmed either: this write replaces its deadline ",
				     format_time(pending->deadline_ms),
				     ", and one confirmation or rollback covers both"));
		return done;
	});
	if (written && written->activation_pending && write.wait_required)
		return fail(ErrorKind::unavailable,
			    text("policy revision ", written->record.revision,
				 " is committed but not enforced yet: ", activator_.last_error()));
	return written;
}

Result<PolicyWritten> PolicyController::reload(const Config &fresh, const KeepsRevision &keeps)
{
	const bool has_file = !fresh.policy.file.empty();
	const auto document = has_file ? deps_.files.read(fresh.policy.file) : Result<std::string>();
	if (!document)
		return in_context("policy.file", document.error());
	if (has_file && !(keeps && keeps(fresh.policy, *document))) {
		PolicyWrite write{.document = {}, .author = daemon_author, .message = {}};
		write.document = *document;
		write.is_yaml = policy::syntax_of(write.document) == policy::Syntax::yaml;
		write.source = "file";
		write.message = text("reload of ", fresh.policy.file);
		auto written = writer_.apply(write, fresh.policy);
		return written ? written : in_context(fresh.policy.file, written.error());
	}
	NW_TRY(current_.document.load());
	const auto effective = NW_TRY(effective_policy(current_.state.record, fresh.policy));
	return activator_.reconfigure(effective, fresh.policy).transform([&] { return writer_.unchanged(); });
}

void PolicyController::retry()
{
	activator_.follow_expiry();
	if (!current_.repository)
		return;
	writer_.retry_read();
	activator_.retry();
	activator_.follow_confirmation();
}

void PolicyController::tick()
{
	retry();
	if (!current_.repository)
		return;
	writer_.roll_back_unconfirmed();
	cache_.write_if_due();
	editor_.recompile_if_due();
}

bool PolicyController::needs_tick() const
{
	return current_.state.confirmation || cache_.is_outdated() ||
	       (activator_.tables() && activator_.tables()->is_edited());
}

Result<std::string> PolicyController::accept(const PolicyWrite &write) const
{
	return prepare_policy(compiler_, current_, write, compiler_.config.policy)
		.transform([](PreparedPolicy &&prepared) { return std::move(prepared.stored); });
}

std::string PolicyController::tables_format() const
{
	return crypto::to_base64(crypto::sha256(policy::tables_format(compiler_.context())));
}

PolicyController::Tables PolicyController::tables_of(std::uint64_t revision)
{
	writer_.catch_up();
	if (!activator_.tables() || activator_.tables()->is_edited() ||
	    activator_.tables()->compiled().resolved() || activator_.enforced_revision() != revision ||
	    current_.state.record.revision != revision || current_.state.record.mode != "enforce")
		return {};
	return {tables_format(), policy::export_tables(activator_.tables()->compiled())};
}

Result<> PolicyController::adopt(PolicyRecord record, const Tables &tables)
{
	const LargeWork work(record.document.size());
	const bool is_boot_policy = record.revision == 0;
	if (!is_boot_policy)
		record.document = policy::from_stored(std::move(record.document));
	auto accepted = NW_TRY(
		policy::accept(record.document, policy::syntax_of(record.document),
			       {.writer = is_boot_policy ? policy::Writer::person : policy::Writer::client,
				.conversion = is_boot_policy ? policy::Conversion::disable_misleading
							     : policy::Conversion::none}));
	NW_TRY(compiler_.sets.check_lists(accepted.policy));
	// The tables of a control plane lack the source ranges of NAT groups.
	const bool fits = tables.format == tables_format() && compiler_.config.policy.nat_groups.empty();
	auto compiled = policy::import_tables(accepted.policy, fits ? std::string_view(tables.bytes) : "",
					      compiler_.budget(), compiler_.resolvers);
	const bool is_imported = compiled.has_value();
	if (!is_imported)
		compiled =
			compiler_.compile_for_swap(accepted.policy, compiler_.config.policy, compiler_.facts);
	if (!compiled)
		return std::unexpected(compiled.error());
	NW_TRY(activator_.install(std::move(accepted.policy), *compiled, compiler_.context(),
				  {record.revision, record.id}));
	record.document = std::move(accepted.stored);
	current_.state.record = std::move(record);
	log::info(text(is_boot_policy ? "the boot policy"
				      : text("policy revision ", activator_.enforced_revision()),
		       " is active as generation ", deps_.enforcer.generation(),
		       is_imported ? ", as the control plane compiled it" : ""));
	return {};
}

PolicyStatus PolicyController::status() const
{
	return {.revision = current_.state.record.revision,
		.generation = deps_.enforcer.generation(),
		.enforced_revision = activator_.enforced_revision(),
		.enforced_since_ms = activator_.enforced_since_ms(),
		.pending = activator_.pending(),
		.confirmation = current_.state.confirmation,
		.last_error = activator_.last_error(),
		.unread = writer_.read_error()};
}

std::string PolicyController::policy_source() const
{
	if (compiler_.config.subscription)
		return current_.state.record.revision == 0 ? "the boot policy" : "the control plane";
	if (current_.state.record.source == "url")
		return "policy.url";
	if (current_.state.record.revision != 0)
		return current_.source(compiler_.config.policy);
	return cache_.is_restored() ? deps_.copy.path() : "built-in deny: nothing was applied yet";
}

} // namespace neuwerk::daemon
