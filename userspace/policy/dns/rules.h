// Decides whether a client may resolve a name, and which grant sets the answer fills.
//
// docs/policy/dns.md describes the packet order, and docs/migrate/dns-hostname.md the first-group order.
#pragma once

#include "policy/grant_sets.h"

#include <optional>

namespace neuwerk::names {

using GrantSets = std::vector<std::uint16_t>; // of one group (abi/grant.h), ascending

struct NameVerdict {
	bool is_allowed = false;
	model::GroupNumber group = NW_NO_GROUP;
	std::uint32_t rule = NW_NO_RULE;                   // none: a default decides
	bool denies = false;                               // Audit mode may allow it all the same.
	bool is_by_name = false;                           // The deciding rule mentions the name.
	std::vector<model::GroupNumber> other_groups = {}; // that record the answer besides `group`
};

// What the addresses of a name mean for one group.
struct Membership {
	GrantSets sets = {};
	GrantSets pattern_sets = {}; // the part of `sets` whose server names the index of hosts does not have
	// group << 16 | set of the deny rules that cover the name or an alias target, also in other groups
	std::vector<std::uint32_t> denials = {};
	// the part of `denials` that intercepts: one name sends the whole address to the proxy
	std::vector<std::uint32_t> intercepted = {};
	bool opens = false;         // Some set allows traffic.
	GrantSets public_sets = {}; // the part of `sets` that gets no private address
	bool opens_private = false; // Some other set allows traffic.

	[[nodiscard]] bool has(std::uint16_t set, const Address &address) const; // `set` is in `sets`
	[[nodiscard]] bool opens_address(const Address &address) const;

	auto operator<=>(const Membership &) const = default;
};

struct Clients {
	std::vector<Network> internal = {Network(),
					 {Address(Address::Bytes{}), 0}}; // may send without a group
	std::vector<Network> site_resolvers = {};                         // ask for every group
	sets::SetTables sets = {};
	std::vector<std::string> private_domains = {}; // as in policy::Resolvers
};

// Immutable, and safe from every thread. Names are in lower case, without a final dot.
class NameRules {
public:
	// `policy` has no sets, or is resolved.
	explicit NameRules(const model::Policy &policy = {model::Action::deny, {}, {}},
			   const Clients &clients = {});
	NameRules(const model::Policy &written, const policy::CompiledPolicy &compiled);

	[[nodiscard]] NameVerdict evaluate(const Address &client, std::string_view name) const;
	// The rule that denies `target` as an alias of the allowed `name`. An entry that also covers `name`
	// does not count, because an earlier rule has made an exception to it.
	[[nodiscard]] std::optional<NameVerdict> alias_denial(const Address &client, std::string_view name,
							      std::string_view target) const;
	// The deny that is found when only the rules in audit mode are evaluated.
	[[nodiscard]] std::optional<NameVerdict> audit(const Address &client, std::string_view name) const;
	// nullopt: the group keeps no addresses of this name.
	[[nodiscard]] std::optional<Membership>
	membership(model::GroupNumber group, std::string_view name,
		   std::span<const std::string_view> targets = {}) const;
	// Whether the verdict on a TCP connection to this name and port can differ between its addresses.
	[[nodiscard]] bool needs_address(const Address &client, std::string_view name,
					 std::uint16_t port) const;
	// Whether the name is the root, or lies above an entry of an allow rule.
	[[nodiscard]] bool is_parent_zone(std::string_view name) const;

	[[nodiscard]] model::GroupNumber group_of(const Address &client) const; // its first
	[[nodiscard]] std::string_view
	group_name(model::GroupNumber group) const; // "default" for NW_NO_GROUP
	[[nodiscard]] std::string_view rule_name(model::GroupNumber group, std::uint32_t rule) const;
	[[nodiscard]] model::GroupNumber group_named(std::string_view name) const;
	[[nodiscard]] bool holds(model::GroupNumber group, const Address &client) const;
	[[nodiscard]] bool has_ipv6_sources(model::GroupNumber group) const;
	[[nodiscard]] bool is_site_resolver(const Address &client) const;

	// For each group of `before`, in document order: the first groups that its clients have now.
	[[nodiscard]] std::vector<std::vector<model::GroupNumber>> successors(const NameRules &before) const;
	// In the packet order: the groups that allow the name and share clients with a group of `before`.
	// A site resolver may have cached the answer for any group, so all that allow the name count then.
	[[nodiscard]] std::vector<model::GroupNumber> heirs(const NameRules &before, model::GroupNumber group,
							    std::string_view name) const;

	[[nodiscard]] bool has_hostname_rules() const;
	[[nodiscard]] bool has_packet_order() const;
	// Whether both give every client the same answer for every name, as far as their rules show.
	[[nodiscard]] bool is_like(const NameRules &other) const;

	struct Tables;
	[[nodiscard]] const Tables &tables() const
	{
		return *tables_;
	}

private:
	std::shared_ptr<const Tables> tables_;
};

} // namespace neuwerk::names
