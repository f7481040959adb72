// Predicts the verdict on a connection, for policy tests, explain, flow listings, previews and suggestions.
#pragma once

#include "policy/dns/rules.h"

namespace neuwerk::names {

// What the TLS rules can know of a connection.
enum class Visibility {
	everything, // It is new or intercepted.
	handshake,
	server_name,
	nothing,
};

struct Attempt {
	model::Packet packet;
	std::string_view name = {};            // The client resolves it, and sends it as the server name.
	const model::HttpCall *call = nullptr; // Without one, the result is that of the best request.
	std::span<const std::string_view> alias_targets = {};
	// If set, an empty name is unknown rather than absent. A packet that reaches a TLS rule is then
	// allowed.
	bool may_have_name = false;
	Visibility visibility = Visibility::everything;
	bool hides_name = false; // The client resolves the name, but its ClientHello has none.
	// The connection shows no name, so these names of its address decide too.
	std::span<const std::string> other_names = {};
	bool is_unresolved = false; // The connection shows `name`, but no answer for it had this address.
};

struct Prediction {
	nw_decision decision;                  // for a client that already has the address
	std::optional<NameVerdict> query = {}; // the verdict on the DNS query, if the attempt has a name
	bool is_inspected = false, is_intercepted = false;
	bool needs_certificate = false, needs_response = false; // The result holds only if these match.
	std::string reason = {};                                // of a denial by a TLS or HTTP rule
	std::vector<std::string> injections = {};               // the ids of the injection rules that apply

	// Returns the decision for a client that must resolve the name first.
	[[nodiscard]] nw_decision with_query() const;
	// Whether both the query and the connection are allowed, and not merely by audit mode.
	[[nodiscard]] bool is_allowed_without_audit() const;
};

// Evaluates the DNS query, the packet, and the TLS and HTTP rules. The server's certificate and response are
// assumed to match.
[[nodiscard]] Prediction predict(const policy::CompiledPolicy &policy, const NameRules &rules,
				 const Attempt &attempt);

// For a denied packet to an address that no known name has: suggests any_resolver, or returns an empty text.
[[nodiscard]] std::string any_resolver_hint(const NameRules &rules, const model::Packet &packet);

// For a denied packet to an address of `name`: names the rule whose wildcard or feed has not opened that
// address because it is private, and the ways to open it. Otherwise it returns an empty text.
[[nodiscard]] std::string private_address_hint(const NameRules &rules, const model::Packet &packet,
					       std::string_view name);

// Returns the denial of a query if it takes precedence over the verdict on the packet. It does so if its rule
// mentions the name, or if the packet is allowed.
[[nodiscard]] std::optional<nw_decision> query_denial(const NameVerdict &query, bool is_packet_allowed);

[[nodiscard]] std::vector<policy::TestResult> run_all_tests(const model::Policy &policy,
							    const policy::CompiledPolicy &compiled);

} // namespace neuwerk::names
