// Compiles the rules of a test, and selects them for a connection without DNS grants.
#pragma once

#include "base/text.h"
#include "policy/inspection/inspection.h"
#include "policy/policy.h"
#include "policy/tls_image.h"

#include <doctest/doctest.h>

namespace neuwerk::inspection::test {

// `rules` are the lines of a YAML list, without the dashes.
inline Selection select(const std::vector<std::string> &rules, Protocol protocol, const std::string &name,
			std::string_view default_action = "deny", std::uint16_t port = 443,
			const TrustAnchors &system = {})
{
	std::string document =
		text("source_groups:\n- id: g\n  mode: enforce\n  sources: {cidrs: [10.0.0.0/24]}\n"
		     "  default_action: ",
		     default_action, "\n  rules:\n");
	for (const std::string &rule : rules)
		document += "  - " + rule + '\n';
	const auto policy = policy::parse(document, policy::Syntax::yaml);
	REQUIRE_MESSAGE(policy, (policy ? "" : policy.error().what));
	const auto compiled = policy::compile(*policy, {}, {});
	const auto tls_rules = Rules::of_image(policy::tls_image_of(*policy), system);
	REQUIRE(compiled);
	REQUIRE(tls_rules);
	const model::Packet packet{ipv4(0x0a000002), ipv4(0xc6336407), 6, 40000, port};
	return {*tls_rules,
		{packet, protocol, name},
		policy::reachable_decisions({compiled->nodes(), compiled->decisions(), compiled->root()},
					    packet),
		[](const nw_decision &) { return false; }};
}

// Returns words such as "deny g/rule bad_path".
inline std::string summary(const Selection &selection, const Verdict &verdict)
{
	constexpr const char *steps[] = {"allow", "deny", "intercept", "needs_certificate", "needs_probe"};
	return text(steps[static_cast<int>(verdict.step)], ' ', selection.name_of(verdict),
		    verdict.reason == Reason::none ? "" : text(' ', row_of(verdict.reason).name),
		    verdict.needs_response ? " until the response" : "");
}

} // namespace neuwerk::inspection::test
