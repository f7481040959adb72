// Plans the narrowest allow rules for a set of connections, and their places in a policy.
#pragma once

#include "policy/dns/rules.h"

#include <map>
#include <set>

namespace neuwerk::suggest {

inline constexpr std::size_t rule_limit_count = 1000; // of one plan; the busiest rules stay
inline constexpr std::size_t port_limit_count = 16;   // More ports of one destination look like a scan.
inline constexpr std::size_t wildcard_sibling_count = 5;
inline constexpr const char *threat_reason = "a threat feed lists it: see `neuwerkctl threat list`";
inline constexpr std::uint16_t assumed_port = 443; // for a name of which only a denied query is known
inline constexpr std::uint16_t assumed_source_port = 49152; // as in a policy test
inline constexpr std::array<std::uint16_t, 2> web_ports{443, 80};

struct Connection {
	model::Packet packet; // An unknown destination is model::placeholder_for() the source.
	std::string hostname = {};
	bool is_audited = false;
	std::uint64_t count = 0;
	std::int64_t last_seen_s = 0;
	std::string network = {}; // If set, the rule for the hostname opens no address outside it.
	std::optional<model::HttpCall> call = {};  // If set, it gets an HTTP rule.
	std::string path_prefix = {};              // If set, that rule allows the whole directory.
	std::vector<std::string> other_names = {}; // as in names::Attempt

	[[nodiscard]] bool has_address() const;
	[[nodiscard]] bool has_ports() const;
	[[nodiscard]] std::string destination() const; // the hostname, or else the address
	[[nodiscard]] std::string url() const;
	[[nodiscard]] std::string description() const; // "example.com tcp/443"
};

// Evaluates connections with the compiler and the lookup that enforce a policy.
struct Evaluator {
	model::Policy policy;
	policy::CompiledPolicy compiled;
	policy::SetBindings lists = {}; // all feeds, also if the policy uses none
	names::NameRules name_rules{policy, compiled};

	[[nodiscard]] nw_decision decide(const Connection &connection) const; // the packet alone
	// Returns whether the query and the packet would pass without audit mode.
	[[nodiscard]] bool allows(const Connection &connection) const;
	[[nodiscard]] bool intercepts(const Connection &connection) const;
	// Returns whether the client resolves every name only because none of its groups allows by name.
	[[nodiscard]] bool resolves_every_name(const Address &client) const;
	[[nodiscard]] const model::Rule *rule_at(model::Decider decider) const; // null for a default
	// Maps a further part of a rule with sets to the rule in the document.
	[[nodiscard]] model::Decider as_written(model::Decider decider) const;
};

// Indices follow the document. The size of a list means its end.
struct Place {
	std::size_t group = 0, before = 0;
	std::optional<Address> new_group_for = {}; // The rule goes into a new group before `group`.

	auto operator<=>(const Place &) const = default;
};

struct NewRule {
	Place place;
	std::string group, id;
	std::string before; // the id of the next rule, or empty
	std::set<std::string> destinations;
	std::set<std::uint16_t> ports;
	std::vector<Connection>
		connections; // of one protocol, method and network; all have a hostname, or none has
	std::uint64_t count = 0;
};

struct Skipped {
	std::string reason, group, destination;

	auto operator<=>(const Skipped &) const = default;
};

struct Plan {
	std::vector<NewRule> rules;
	std::map<Skipped, std::uint64_t> skipped; // with the count of the findings
	std::set<std::string> notes;
};

enum class Presets { ignored, offered, used }; // An offer is a note.

struct Options {
	std::string group = {};        // empty: all groups
	bool includes_denied = false;  // enforced defaults, and deny rules in audit mode
	bool overrides_denies = false; // An enforced deny rule may get an exception.
	bool is_for_client = false;    // and not for its whole group
	bool uses_wildcards = false;
	Presets presets = Presets::ignored;
};

// Adds rules to `plan`. Connections that the policy already allows are ignored.
void plan_rules(const Evaluator &current, const std::vector<Connection> &connections, const Options &options,
		Plan &plan);

} // namespace neuwerk::suggest
