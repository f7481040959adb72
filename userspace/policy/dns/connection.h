// Predicts what happens when a client resolves a name and connects to it: for tests, explain and previews.
#pragma once

#include "policy/dns/rules.h"

namespace neuwerk::names {

// The grant sets that hold an address which the client got for this name.
[[nodiscard]] policy::IsGranted grants_for(const NameRules &rules, const Address &client,
					   std::string_view name,
					   std::span<const std::string_view> targets = {});
// A TCP connection that may meet TLS rules. The server's certificate and response are assumed to match.
struct Attempt {
	model::Packet packet;
	std::string_view name = {};
	const model::HttpCall *call = nullptr; // Without one, the result is that of the best request.
	std::span<const std::string_view> alias_targets = {};
};
struct Prediction {
	nw_decision decision;
	bool is_inspected = false, is_intercepted = false;
	bool needs_certificate = false, needs_response = false; // The result holds only if these match.
	std::string reason = {};                                // of a denial by a TLS or HTTP rule
};
[[nodiscard]] Prediction predict(const policy::CompiledPolicy &policy, const NameRules &rules,
				 const Attempt &attempt);

// Evaluates the packet only. The client has the address already.
[[nodiscard]] nw_decision walk(const policy::CompiledPolicy &policy, const NameRules &rules,
			       const model::Packet &packet, std::string_view name);
// Evaluates the query, and then the packet.
[[nodiscard]] nw_decision connect(const policy::CompiledPolicy &policy, const NameRules &rules,
				  const model::Packet &packet, std::string_view name,
				  const model::HttpCall *call = nullptr);

[[nodiscard]] std::vector<policy::TestResult> run_all_tests(const model::Policy &policy,
							    const policy::CompiledPolicy &compiled);

} // namespace neuwerk::names
