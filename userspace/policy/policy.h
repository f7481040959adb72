// The front door of policy/: a document in, a judgement out. Pure: no clock, no I/O, no globals.
//
//   accept ──► compile ──► unreached, run_tests ──► CompiledPolicy ──► walk, diff
//
// `walk` and the XDP program step through the same nodes with the same bpf/classify.h.
#pragma once

#include "abi/policy.h"
#include "base/result.h"
#include "policy/model/decider.h"
#include "policy/model/policy.h"
#include "policy/classifier/classifier.h"
#include "policy/language/language.h"
#include "policy/resolvers.h"
#include "policy/sets/sets.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

struct nw_gateway_policy;

namespace neuwerk::policy {

inline constexpr std::size_t document_limit_bytes = 32u << 20; // a larger one is refused before it is read
inline constexpr std::size_t stored_limit_bytes = 64u << 20;   // the same with every optional key

enum class Syntax { json, yaml };

enum class Writer {
	person, // or a generator: unknown keys are refused, and selectors that are there but empty
	client, // a program that always sends every key: empty selectors select everything
	record, // a member of the cluster, perhaps a newer one: an unknown key must be unused
};

// Fails with invalid_argument; `what` starts with the code of spec/dataplane §1.3 and the path of the field:
// "E_PORT: source_groups[2].rules[0].match.dst_ports[1]: '81-80': the range ends before it starts (line 9)".
// A document without default_policy gets `default_if_absent`; the policy says it explicitly from then on.
[[nodiscard]] Result<model::Policy> parse(std::string_view document, Syntax syntax,
					  model::Action default_if_absent = model::Action::deny,
					  Writer writer = Writer::record);

// Guesses from the first non-blank character: '{' is JSON, anything else YAML.
[[nodiscard]] Syntax syntax_of(std::string_view document);

// Something that is legal but probably not meant, such as a network with host bits.
struct Warning {
	std::string path;
	std::string what;
};

// What happens to the rules of a document. conversion.h describes the languages.
enum class Conversion {
	refuse_misleading,  // a new write; a record is read as with `none`
	disable_misleading, // An allow by tls.sni alone gets `enabled: false`.
	none,
	from_language_1,
	from_strict_language_1, // as a node with policy.dns_binding: strict stored it
};

struct Terms { // what a document is read with
	model::Action default_if_absent = model::Action::deny;
	std::string group_mode; // of a group without one (the legacy routes); empty: mode is required
	Writer writer = Writer::person;
	bool binds_strictly = true; // the configuration key policy.dns_binding
	Conversion conversion = Conversion::refuse_misleading;
};

// A document from one reading: what it means, what to keep of it, what to say about it.
struct Accepted {
	model::Policy policy;
	// Compact JSON: the author's spelling, every optional key there (lists [], values null), notes (x-…)
	// kept, default_policy resolved.
	std::string stored;
	std::vector<Warning> warnings;
	bool is_converted = false; // Terms::conversion has changed a rule.
	bool has_new_keys = false; // As it was written, it uses a key or a note that language 1 lacks.
	std::string key_beyond_language_1 = {}; // the first of those with a meaning that language 1 lacks
};
[[nodiscard]] Result<Accepted> accept(std::string_view document, Syntax syntax, const Terms &terms);

// A stored document as YAML. Fails when the text is not JSON.
[[nodiscard]] Result<std::string> to_yaml(std::string_view json);

// The normalised document: JSON with every default resolved.
[[nodiscard]] std::string to_json(const model::Policy &policy);

// The same policy with every deny softened into an allow that is reported, default_policy included.
[[nodiscard]] model::Policy audited(model::Policy policy);

struct Surroundings {
	std::vector<Network> internal; // destinations that are not egress, sources that are eligible
	Resolvers resolvers = {};
	std::vector<std::string> nat_groups = {}; // The group at position i uses NAT pool i + 1.
};

// The lookup tables that the maps hold, byte for byte, and the names behind their numbers.
// Immutable and cheap to share.
class CompiledPolicy {
public:
	[[nodiscard]] std::span<const nw_policy_node> nodes() const;
	[[nodiscard]] std::span<const nw_decision> decisions() const;
	// Copies all nodes, the reject bitmap and the index of hosts into a bank of at least node_count()
	// nodes.
	void write_nodes(std::span<nw_policy_node> bank) const;
	[[nodiscard]] std::size_t node_count() const;
	void write_gateway(nw_gateway_policy &gateway) const; // all but its generation
	// The next two also work after names_alone().
	[[nodiscard]] bool rejects(const nw_decision &decision) const;
	// Returns where a port forward sends a packet to `port`, or nullopt for any other decision.
	[[nodiscard]] std::optional<Endpoint> target_of(const nw_decision &decision,
							std::uint16_t port) const;
	[[nodiscard]] std::uint32_t root() const; // an NW_REF
	[[nodiscard]] const Classifier &classifier() const;
	// "default" for NW_NO_GROUP; "" for NW_NO_RULE; views live as long as a copy of this object
	[[nodiscard]] std::string_view group_name(model::Decider decider) const;
	[[nodiscard]] std::string_view rule_name(model::Decider decider) const;
	[[nodiscard]] std::size_t group_count() const;
	[[nodiscard]] const std::vector<std::string> &private_domains() const; // as in Resolvers
	[[nodiscard]] const std::shared_ptr<const Resolved> &resolved() const; // null unless it uses_sets()
	// The policy to which the numbers of rules and grant sets refer. `written` is what was compiled.
	[[nodiscard]] const model::Policy &effective(const model::Policy &written) const
	{
		return resolved() ? resolved()->policy : written;
	}
	[[nodiscard]] CompiledPolicy names_alone() const; // nothing but its names may be asked

	struct Tables;
	explicit CompiledPolicy(std::shared_ptr<const Tables> tables);
	[[nodiscard]] const Tables &tables() const
	{
		return *tables_;
	}

private:
	std::shared_ptr<const Tables> tables_;
};

// Fails with resource_exhausted when the tables would not fit; `what` names the rule group that explodes.
[[nodiscard]] Result<CompiledPolicy> compile(const model::Policy &policy, const Surroundings &surroundings,
					     Budget budget, const SetBindings &bindings = {});

// While nothing is granted; grant_sets.h has the others.
[[nodiscard]] nw_decision walk(const CompiledPolicy &policy, const model::Packet &query);

// Evaluates the inbound rules. `is_to_node` says whether the destination is an external address of the node;
// by default, the policy and the internal networks tell.
[[nodiscard]] nw_decision walk_inbound(const CompiledPolicy &policy, const model::Packet &query,
				       std::optional<bool> is_to_node = {});
[[nodiscard]] bool is_inbound_rule(const nw_decision &decision);

// Warns of inbound rules, internal rules and NAT groups that cannot work in the surroundings of `compiled`.
[[nodiscard]] std::vector<Warning> gateway_warnings(const model::Policy &policy,
						    const CompiledPolicy &compiled);

// Rules that no packet reaches, because what stands before them decides all of theirs. In a large policy,
// one that only hundreds of others hide together may be missing.
[[nodiscard]] std::vector<Warning> unreached(const model::Policy &policy, const CompiledPolicy &compiled);

// A deny of a group in audit mode, or one with allow_in_audit, ends the evaluation with an allow. This names
// every enforced deny that is opened so, with a packet. `compile` as `compiled` was made.
using Compile = std::function<Result<CompiledPolicy>(const model::Policy &policy)>;
[[nodiscard]] std::vector<Warning> opened_by_audit(const model::Policy &policy,
						   const CompiledPolicy &compiled, const Compile &compile);

// The tests of the document, in order.
struct TestResult {
	std::string name; // "tests[3]" when the author gave none
	bool passed;
	std::string what; // "expected allow, but denied_by_default: default", or who decided
	nw_decision decision;
};
// names/connection.h supplies `connect`, which evaluates the tests that have a hostname or meet a TLS rule.
using Connect = std::function<nw_decision(const model::PolicyTest &)>;
[[nodiscard]] std::vector<TestResult> run_tests(const model::Policy &policy, const CompiledPolicy &compiled,
						const Connect &connect = {});

// What changed between two policies, by name: "group", or "group/rule".
struct Changes {
	std::vector<std::string> added, removed, changed;
	std::vector<std::string> moved; // the same, evaluated at another place among those that stayed
};
struct FieldChange {
	std::string path, field; // "group/rule", "match.dst_ports"; of the document itself no path
	std::string from, to;    // JSON; empty: absent
};
inline constexpr std::size_t field_change_limit = 1000;
struct Difference {
	Changes groups, rules;
	bool default_changed;
	std::vector<FieldChange> fields = {}; // of what changed, up to the limit
};
[[nodiscard]] Difference compare(const model::Policy &from, const model::Policy &to);

// Of feeds and Kubernetes sources it compares only some current members, and is then not complete.
[[nodiscard]] Disagreement disagree(const CompiledPolicy &from, const CompiledPolicy &to,
				    std::size_t example_limit);

// Also finds packets that only one policy rejects, and those that are forwarded to another target.
[[nodiscard]] Disagreement disagree_in_detail(const CompiledPolicy &from, const CompiledPolicy &to,
					      std::size_t example_limit);

} // namespace neuwerk::policy
