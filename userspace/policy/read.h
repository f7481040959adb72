// From the neutral tree to model values: one function per kind of object. Errors go to the Reading.
#pragma once

#include "policy/model/policy.h"
#include "policy/reading.h"

#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::policy {

[[nodiscard]] model::Policy read_policy(Reading &reading, const Node &document,
					model::Action default_if_absent);
struct Inherited {
	model::Mode mode;
	bool strict_dns_binding;
};
[[nodiscard]] model::Rule read_rule(Reading &reading, const Node &node, const Path &path, std::size_t index,
				    Inherited inherited);
void read_tests(Reading &reading, Object &document, std::vector<model::PolicyTest> &out);
[[nodiscard]] model::Sources read_sources(Reading &reading, const Node &node, const Path &path);
// `opens`: the rule lets traffic pass in an enforcing group.
[[nodiscard]] model::Match read_match(Reading &reading, const Node &node, const Path &path, bool opens);
[[nodiscard]] model::Tls read_tls(Reading &reading, const Node &node, const Path &path);
[[nodiscard]] model::Http read_http(Reading &reading, const Node &node, const Path &path);

// "allow", "deny" or "reject" in any case; anything else is `code`.
[[nodiscard]] model::Action read_action(Reading &reading, std::string_view code, std::string_view word,
					const Path &path, bool &rejects);
[[nodiscard]] bool read_flag(Reading &reading, Object &object, std::string_view key);
[[nodiscard]] bool read_disabled(Reading &reading, Object &object);
[[nodiscard]] std::vector<model::PortRange> read_ports(Reading &reading, Object &object,
						       std::string_view key);
void read_protocols(Reading &reading, Object &object, model::Match &match);
[[nodiscard]] std::vector<std::string> read_texts(Reading &reading, Object &object, std::string_view key);
// "a.b.c.d/n" or, where a length may stand, a bare address.
void read_prefixes(Reading &reading, Object &object, std::string_view key, std::vector<Network> &out);
void read_addresses(Reading &reading, Object &object, std::string_view key, std::vector<Network> &out);
void read_prefix(Reading &reading, std::string_view word, const Path &path, std::vector<Network> &out);
[[nodiscard]] model::PortRange as_port_range(Reading &reading, std::string_view word, const Path &path);
[[nodiscard]] std::string as_host_entry(Reading &reading, const Node &node, const Path &path);

[[nodiscard]] std::optional<Endpoint> read_target(Reading &reading, Object &object); // forward_to

void read_injections(Reading &reading, Object &document, std::vector<model::InjectionRule> &out);

// Call these in this order, after the groups were read.
void read_inbound(Reading &reading, Object &document, model::Policy &policy);
void read_sets(Reading &reading, Object &document, model::Policy &policy);
[[nodiscard]] std::vector<std::string> read_set_ids(Reading &reading, Object &object, std::string_view key);
[[nodiscard]] std::int64_t read_expiry(Reading &reading, Object &object);

} // namespace neuwerk::policy
