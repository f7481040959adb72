// Reduces a policy to its TLS rules and the names that a denial reports.
#include "policy/tls_image.h"

#include "policy/grant_sets.h"

namespace neuwerk::policy {

std::string tls_image_of(const model::Policy &policy)
{
	if (!has_rule(policy, has_tls))
		return {};
	model::Policy reduced{.default_policy = policy.default_policy,
			      .asks_packet_order = true,
			      .injections = policy.injections};
	for (const model::SourceGroup &group : policy.source_groups) {
		std::vector<model::Rule> rules;
		for (std::uint32_t place = 0; place < group.rules.size(); place++)
			if (const model::Rule &rule = group.rules[place];
			    has_tls(rule) || rule.action == model::Action::deny)
				rules.push_back(
					{rule.id, place, rule.action, rule.mode, {.tls = rule.match.tls}});
		reduced.source_groups.push_back({.id = group.id,
						 .mode = group.mode,
						 .sources = {.prefixes = {Network()}},
						 .rules = std::move(rules)});
	}
	return to_json(reduced);
}

Result<model::Policy> read_tls_image(std::string_view image)
{
	return image.empty() ? model::Policy{.default_policy = model::Action::deny}
			     : parse(image, Syntax::json);
}

} // namespace neuwerk::policy
