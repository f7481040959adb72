// Compiles a policy: checks it, flattens it, and gives the tables their names.
#include "policy/compile.h"

#include "abi/grant.h"
#include "base/error_cause.h"
#include "base/text.h"
#include "policy/document/document.h"
#include "policy/grant_sets.h"

#include <algorithm>

namespace neuwerk::policy {

namespace {

// Those of the busiest group that no tree could hold.
std::string examples_of(std::span<const model::Decider> left_over, std::size_t group,
			const model::Policy &policy)
{
	constexpr std::size_t shown_count = 3;
	std::string names;
	std::size_t count = 0;
	for (const auto &[number, rule] : left_over)
		if (group < policy.source_groups.size() && model::index_of_group(number) == group &&
		    rule < policy.source_groups[group].rules.size() && count++ < shown_count)
			names += text(count == 1 ? " (" : ", ",
				      quoted(policy.source_groups[group].rules[rule].id));
	return count == 0 ? ""
			  : text(names,
				 count > shown_count ? text(" and ", count - shown_count, " more)") : ")");
}

} // namespace

Result<> check_compilable(const model::Policy &policy)
{
	for (const model::SourceGroup &group : policy.source_groups) {
		if (strict_rules_of(group).size() >= NW_GRANT_SET_LOOSE)
			return fail(ErrorKind::invalid_argument,
				    text("group ", quoted(group.id), ": it has more than ",
					 NW_GRANT_SET_LOOSE - 1,
					 " rules with hosts, tls or a strict dns_hostname"));
	}
	// A grant has no room for the page of its group.
	for (std::size_t index = model::groups_per_page; index < policy.source_groups.size(); index++)
		if (const model::SourceGroup &group = policy.source_groups[index];
		    has_name_rules(group) || std::ranges::any_of(group.rules, has_tls))
			return fail(ErrorKind::invalid_argument,
				    text("group ", quoted(group.id), ": only the first ",
					 model::groups_per_page,
					 " groups of a document may have a dns_hostname or hosts, or tls: "
					 "move this "
					 "group up, "
					 "and use priority to keep the evaluation order"));
	return {};
}

CompiledPolicy::Tables named(Classifier classifier, const model::Policy &policy, HostsImage hosts)
{
	auto groups = std::make_shared<std::vector<CompiledPolicy::Tables::Group>>();
	for (const model::SourceGroup &group : policy.source_groups) {
		groups->push_back({group.id, {}, {}, group.default_rejects});
		for (const model::Rule &rule : group.rules) {
			if (rule.rejects) {
				groups->back().rejects.resize(groups->back().rules.size());
				groups->back().rejects.push_back(true);
			}
			groups->back().rules.add(rule.id);
		}
		groups->back().rules.shrink();
	}
	auto inbound = std::make_shared<std::vector<CompiledPolicy::Tables::Inbound>>();
	for (const model::InboundRule &rule : policy.inbound)
		inbound->push_back({rule.id, forward_of(rule)});
	return {.classifier = std::move(classifier),
		.groups = groups,
		.hosts = std::move(hosts),
		.inbound = inbound,
		.has_rejects = has_rejects(policy),
		.default_rejects = policy.default_rejects};
}

namespace {

Result<CompiledPolicy::Tables> tables_of(const model::Policy &policy, const Surroundings &surroundings,
					 Budget budget)
{
	if (const auto compilable = check_compilable(policy); !compilable)
		return std::unexpected(compilable.error());
	if (policy.source_groups.size() > model::group_limit_count)
		return fail(ErrorKind::resource_exhausted,
			    text("the policy has ", policy.source_groups.size(), " groups: the limit is ",
				 model::group_limit_count));
	HostsImage hosts = hosts_image_of(policy, surroundings.resolvers);
	if (hosts && node_count_of(hosts) >= budget.nodes)
		return fail(ErrorKind::resource_exhausted,
			    text("the policy does not fit: its hosts and TLS rules need more than ",
				 budget.nodes, " nodes"),
			    ErrorCause::too_many_nodes);
	budget.nodes -= node_count_of(hosts);
	const auto gateway = gateway_of(policy, surroundings, budget);
	if (!gateway)
		return std::unexpected(gateway.error());
	const std::uint32_t reserved = node_count_of(
		**gateway, has_rejects(policy) || !(*gateway)->asymmetric.empty() ? budget.decisions : 0);
	if (reserved > budget.nodes)
		return fail(ErrorKind::resource_exhausted,
			    text("the policy does not fit: its inbound rules and rejects need more than ",
				 budget.nodes, " nodes"),
			    ErrorCause::too_many_nodes);
	budget.nodes -= reserved;
	Work work;
	Families families = families_of(policy, surroundings);
	Entries entries = flatten(policy, surroundings, families, work);
	entries.families = std::move(families);
	auto tables = classifier_of(std::move(entries), budget, work);
	if (!tables) {
		const std::size_t group = model::index_of_group(work.busiest_group());
		return fail(ErrorKind::resource_exhausted,
			    text("the policy does not fit: group ",
				 quoted(group < policy.source_groups.size() ? policy.source_groups[group].id
									    : ""),
				 ": it needs ", tables.error().what, ": its rules overlap in too many ways",
				 examples_of(work.left_over, group, policy)),
			    tables.error().cause);
	}
	CompiledPolicy::Tables all = named(std::move(*tables), policy, std::move(hosts));
	all.gateway = *gateway;
	return all;
}

} // namespace

Result<CompiledPolicy> compile(const model::Policy &policy, const Surroundings &surroundings, Budget budget,
			       const SetBindings &bindings)
{
	const auto shared = [](CompiledPolicy::Tables &&tables) {
		return CompiledPolicy(std::make_shared<CompiledPolicy::Tables>(std::move(tables)));
	};
	if (!uses_sets(policy))
		return tables_of(policy, surroundings, budget).transform(shared);
	Surroundings with_aliases = surroundings;
	auto made = resolve(policy, bindings, with_aliases.resolvers.not_redirected);
	if (!made)
		return std::unexpected(made.error());
	const auto resolved = std::make_shared<const Resolved>(std::move(*made));
	return tables_of(resolved->policy, with_aliases, budget)
		.transform([&](CompiledPolicy::Tables &&tables) {
			tables.classifier.sets = bindings.tables;
			tables.resolved = resolved;
			if (resolved->is_dynamic())
				tables.compile_sample = [=] {
					return compile(resolved->sample(), surroundings, budget);
				};
			return shared(std::move(tables));
		});
}

} // namespace neuwerk::policy
