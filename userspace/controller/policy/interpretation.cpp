// Reads a document in both versions of the language where the current revision is from the older one.
#include "controller/policy/interpretation.h"

#include "base/json_fields.h"
#include "base/syntax_fault.h"
#include "base/text.h"
#include "policy/conversion.h"
#include "policy/grant_sets.h"
#include "policy/model/rule_traits.h"

#include <set>

namespace neuwerk::daemon {

namespace {

using policy::Conversion;

struct Submitted {
	[[nodiscard]] Result<policy::Accepted> accept(Conversion conversion) const
	{
		policy::Terms other = terms;
		other.conversion = conversion;
		return policy::accept(document, syntax, other);
	}

	std::string_view document;
	policy::Syntax syntax;
	const policy::Terms &terms;
};

struct Converted {
	std::string document;
	model::Policy policy;
};

// Returns nothing unless the revision may have keys of the converter.
std::optional<Converted> converted_revision(const PolicyRecord &current, const PolicyRepository *repository)
{
	if (current.revision == 0 ||
	    (current.language == policy::language_version && !current.has_conversions))
		return std::nullopt;
	std::string document = current.document.empty() && repository
				       ? repository->at(current.revision).value_or(PolicyRecord()).document
				       : current.document;
	auto policy = policy::parse(document, policy::Syntax::json);
	return policy ? std::optional(Converted{std::move(document), std::move(*policy)}) : std::nullopt;
}

bool has_converted_rule(const model::Policy &policy)
{
	return std::ranges::any_of(policy.source_groups, [](const model::SourceGroup &group) {
		return std::ranges::any_of(group.rules,
					   [](const model::Rule &rule) { return rule.is_converted.is_so; });
	});
}

// Language 1 stored two settings that are now defaults. The order of keys does not count.
std::optional<boost::json::object> without_defaults(std::string_view document)
{
	auto root = json_fields::object_of(document);
	for (const auto &[key, value] : {std::pair("match_dns_binding", "strict"), {"dns_order", "packet"}})
		if (root && json_fields::text_member(*root, key) == value)
			root->erase(key);
	return root;
}

// The node that stored the revision may have had either policy.dns_binding.
std::optional<policy::Accepted> unchanged_reading(const Submitted &submitted, const Converted &current)
{
	std::optional<policy::Accepted> found;
	for (const Conversion conversion : {Conversion::from_language_1, Conversion::from_strict_language_1,
					    Conversion::disable_misleading}) {
		auto accepted = submitted.accept(conversion);
		if (!accepted || accepted->has_new_keys)
			break;
		if (accepted->stored == current.document)
			return std::move(*accepted);
		if (!found && accepted->is_converted && accepted->policy == current.policy &&
		    has_converted_rule(accepted->policy) == has_converted_rule(current.policy))
			found = std::move(*accepted);
	}
	if (const auto keys = found ? without_defaults(found->stored) : std::nullopt;
	    keys && keys == without_defaults(current.document))
		found->stored = current.document;
	return found;
}

std::unexpected<Error> needs_upgrade(std::string_view why)
{
	return fail(ErrorKind::conflict, text("upgrade the remaining members and data planes first: ", why));
}

// Only a rule that allowed its traffic before may go on doing so without asking for it.
Result<> check_audited_denies(const model::Policy &policy, const std::optional<Converted> &current)
{
	std::set<std::pair<std::string_view, std::string_view>> known;
	if (current)
		for (const model::SourceGroup &group : current->policy.source_groups)
			for (const model::Rule &rule : group.rules)
				if (rule.action == model::Action::deny && rule.mode == model::Mode::audit)
					known.emplace(group.id, rule.id);
	for (const model::SourceGroup &group : policy.source_groups)
		for (const model::Rule &rule : group.rules)
			if (only_reports(group, rule) && !rule.match.is_internal &&
			    !known.contains({group.id, rule.id}))
				return needs_upgrade(text("they would allow the traffic that rule ",
							  quoted(text(group.id, '/', rule.id)), " audits"));
	return {};
}

Result<policy::Accepted> with_language_1_meanings(policy::Accepted accepted,
						  const std::optional<Converted> &current)
{
	if (!accepted.key_beyond_language_1.empty())
		return needs_upgrade("they do not know " + accepted.key_beyond_language_1);
	NW_TRY(check_audited_denies(accepted.policy, current));
	std::string stored = policy::from_stored(policy::to_stored(accepted.stored, 1));
	auto meant = NW_TRY(policy::parse(stored, policy::Syntax::json));
	if (meant != accepted.policy)
		accepted.warnings.push_back(
			{"source_groups",
			 "some rules open more than they say, because a member or data plane has "
			 "an older release: upgrade it, and apply the document with `language: 2`"});
	accepted.policy = std::move(meant);
	accepted.stored = std::move(stored);
	return accepted;
}

void add_changed_meanings(const model::Policy &before, policy::Accepted &accepted)
{
	std::vector<policy::Warning> changed = policy::changed_meanings(before, accepted.policy);
	if (!policy::has_packet_order(before) && policy::has_packet_order(accepted.policy))
		changed.push_back(
			{"dns_order",
			 text("DNS queries now follow the same rules as packets",
			      policy::needs_packet_order(accepted.policy)
				      ? ", because the policy has hosts or feeds"
				      : "; to keep the earlier order, add dns_order: first_group")});
	accepted.warnings.insert(accepted.warnings.begin(), changed.begin(), changed.end());
}

} // namespace

std::uint32_t language_after(const PolicyRecord &current, const PolicyRepository *repository)
{
	const bool is_newest = current.revision != 0 && current.language == policy::language_version;
	return is_newest || !repository || repository->takes_newest_language() ? policy::language_version : 1;
}

Result<Interpreted> interpret(std::string_view document, policy::Syntax syntax, const policy::Terms &terms,
			      const PolicyRecord &current, const PolicyRepository *repository)
{
	const std::uint32_t language = language_after(current, repository);
	const std::optional<Converted> before = converted_revision(current, repository);
	if (before && terms.conversion != Conversion::none)
		if (auto unchanged = unchanged_reading({document, syntax, terms}, *before))
			return Interpreted{std::move(*unchanged), language, true};
	auto accepted = policy::accept(document, syntax, terms);
	if (accepted && language != policy::language_version)
		accepted = with_language_1_meanings(std::move(*accepted), before);
	if (!accepted)
		return std::unexpected(accepted.error());
	if (before)
		add_changed_meanings(before->policy, *accepted);
	return Interpreted{std::move(*accepted), language};
}

} // namespace neuwerk::daemon
