// Compares two revisions for the names that clients have asked for.
#include "features/fleet_reports/lost_names.h"

#include "policy/conversion.h"

#include <utility>

namespace neuwerk::daemon {

namespace {

std::optional<names::NameRules> name_rules_of(const distribution::Bundle &bundle,
					      const names::Clients &clients)
{
	const auto content = distribution::unpack_bundle(bundle);
	if (!content)
		return std::nullopt;
	const auto written = policy::parse(policy::from_stored(content->document), policy::Syntax::json);
	// The content of feeds and selectors is left out, because it does not belong to a revision.
	std::vector<Address> no_sources;
	const auto resolved = written.and_then(
		[&](const model::Policy &read) { return policy::resolve(read, {}, no_sources); });
	return resolved ? std::optional(names::NameRules(resolved->policy, clients)) : std::nullopt;
}

} // namespace

void LostNames::set_internal_networks(std::vector<Network> internal)
{
	const std::scoped_lock lock(mutex_);
	clients_.internal = std::move(internal);
}

void LostNames::add_denied(const Address &client, std::string_view name)
{
	const std::scoped_lock lock(mutex_);
	if (denied_.size() < query_limit_count)
		denied_.emplace(client, name);
}

std::optional<std::string> LostNames::find(const distribution::Bundle *stable,
					   const distribution::Bundle *active)
{
	std::unique_lock lock(mutex_);
	Queries queries = std::exchange(denied_, {});
	const names::Clients clients = clients_;
	lock.unlock();
	if (!stable || !active) {
		earlier_ = std::move(queries);
		comparison_ = {};
		return std::nullopt;
	}
	queries.merge(std::exchange(earlier_, queries));
	const std::pair hashes(stable->manifest.release().hash(), active->manifest.release().hash());
	if (!queries.empty() && comparison_.hashes != hashes)
		comparison_ = {hashes, name_rules_of(*stable, clients), name_rules_of(*active, clients)};
	for (const auto &[client, name] : queries)
		if (comparison_.before && comparison_.after &&
		    comparison_.before->evaluate(client, name).is_allowed &&
		    !comparison_.after->evaluate(client, name).is_allowed)
			return name;
	return std::nullopt;
}

} // namespace neuwerk::daemon
