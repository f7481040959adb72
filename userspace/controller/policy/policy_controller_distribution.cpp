// The controller and the Distribution plane: a policy that another machine decided, and one that others get.
#include "base/heap.h"
#include "base/log.h"
#include "base/text.h"
#include "base/crypto/crypto.h"
#include "controller/policy/policy_controller.h"
#include "policy/transfer.h"

#include <utility>

namespace neuwerk::daemon {

std::string PolicyController::tables_format() const
{
	return crypto::to_base64(crypto::sha256(policy::tables_format(surroundings(config_.policy, facts_))));
}

Result<> PolicyController::adopt(PolicyRecord record, const Tables &tables)
{
	const LargeWork work(record.document.size());
	const bool is_boot_policy = record.revision == 0;
	auto accepted =
		policy::accept(record.document, policy::syntax_of(record.document),
			       {.writer = is_boot_policy ? policy::Writer::person : policy::Writer::client});
	if (!accepted)
		return tl::unexpected(accepted.error());
	if (auto arrived = sets_.check_lists(accepted->policy); !arrived)
		return arrived;
	// The tables of a control plane lack the source ranges of NAT groups.
	const bool fits = tables.format == tables_format() && config_.policy.nat_groups.empty();
	auto compiled =
		policy::import_tables(accepted->policy, fits ? std::string_view(tables.bytes) : "", budget());
	const bool is_imported = compiled.has_value();
	if (!is_imported)
		compiled = compile(accepted->policy);
	if (!compiled)
		return tl::unexpected(compiled.error());
	const std::uint32_t generation = parts_.enforcer.generation() + 1;
	if (auto filled = fill(*compiled, generation, surroundings(config_.policy, facts_)); !filled)
		return filled;
	if (auto flipped = put_in_force(std::move(accepted->policy), *compiled, generation,
					{record.revision, record.id});
	    !flipped)
		return flipped;
	record.document = std::move(accepted->stored);
	state_.record = std::move(record);
	log::info(text(is_boot_policy ? "the boot policy" : text("policy revision ", enforced_revision_),
		       " is active as generation ", generation,
		       is_imported ? ", as the control plane compiled it" : ""));
	return {};
}

PolicyController::Tables PolicyController::tables_of(std::uint64_t revision)
{
	catch_up();
	if (!enforced_tables_ || enforced_tables_->is_edited() || enforced_tables_->compiled().resolved() ||
	    enforced_revision_ != revision || state_.record.revision != revision ||
	    state_.record.mode != "enforce")
		return {};
	return {tables_format(), policy::export_tables(enforced_tables_->compiled())};
}

Result<PolicyWritten> PolicyController::take_back(std::uint64_t revision, const std::string &author,
						  const std::string &message, const std::string &request)
{
	return once(request, [&]() -> Result<PolicyWritten> {
		if (state_.record.revision != revision)
			return fail(ErrorKind::conflict,
				    text("policy: expected revision ", revision,
					 ", but the current revision is ", state_.record.revision,
					 "; fetch the policy and retry"));
		if (revision < 2)
			return fail(ErrorKind::conflict, "policy: there is no revision before this one");
		return go_back(state_.confirmation ? state_.confirmation->previous_revision : revision - 1,
			       author, message, request);
	});
}

std::size_t PolicyController::rule_count() const
{
	return enforced_ ? enforced_->rule_count() : 0;
}

} // namespace neuwerk::daemon
