// Holds the part of a policy that matters to DNS queries.
#pragma once

#include "policy/dns/address_use.h"
#include "policy/dns/rules.h"
#include "policy/dns/source_index.h"
#include "policy/regex/regex.h"

#include <map>
#include <set>

namespace neuwerk::inspection {
class Rules;
}

namespace neuwerk::names {

struct NameRule {
	enum class Kind { hosts, strict, loose, unnamed };

	std::string id;
	std::uint32_t index = NW_NO_RULE; // in the document; none for a default_action
	std::uint16_t set = 0;
	Kind kind = Kind::unnamed;
	bool denies = false, is_audited = false;
	bool has_selectors = false; // It matches only some packets to its names.
	bool covers_every_name = false, intercepts = false;
	std::string pattern = {};
	bool only_reports = false, has_tls = false, admits_nameless = false;
	bool opens_only_public = false;            // except for its exact names
	std::vector<std::string> exact_names = {}; // ascending; only with opens_only_public
};

struct NameGroup {
	std::string id;
	model::GroupNumber number;
	model::Mode mode;
	NetworkSet sources;
	std::vector<NameRule> rules = {}; // with names, in the order of evaluation
	policy::NamePatterns patterns{{}};
	std::vector<std::uint32_t> by_pattern = {}, by_set = {}, by_index = {}; // positions in `rules`
	bool allows_by_name = false, takes_any_resolver = false;
	std::uint32_t rank = 0;
	// The first rule that allows some traffic to any destination, and the rule or default that matches
	// all remaining packets.
	Indirect<NameRule> open = {}, last = {};
	std::vector<AddressUse> address_uses = {}; // empty if no rule of the policy selects addresses

	// The rules that cover a name, in the order of evaluation. `found` comes from the index of hosts.
	[[nodiscard]] std::vector<const NameRule *> matches(std::string_view name,
							    std::span<const std::uint32_t> found) const;
};

struct NameRules::Tables {
	Tables(const model::Policy &policy, const Clients &clients);

	[[nodiscard]] const NameGroup *find(model::GroupNumber group) const;
	[[nodiscard]] Network source_of(const Address &client) const; // the client or its alias
	// The rule of a value in the index of hosts; null if no packet reaches it.
	[[nodiscard]] const NameRule *rule_of(std::uint32_t value) const;
	[[nodiscard]] model::GroupNumber first_group(const Network &clients) const;
	// The verdict for a name that no rule decides. `ranks` come from `deciding`.
	[[nodiscard]] NameVerdict fallback(const Network &clients,
					   std::span<const std::uint32_t> ranks) const;
	[[nodiscard]] const NameGroup &ranked(std::uint32_t rank) const
	{
		return groups[order[rank]];
	}

	std::vector<NameGroup> groups; // in document order
	std::vector<std::size_t> order;
	std::map<std::string, model::GroupNumber, std::less<>> by_id;
	SourceIndex all, deciding; // The second lacks the groups that cannot affect a query.
	std::vector<model::GroupNumber> with_patterns;
	std::string hosts;                      // their index
	std::vector<std::size_t> parent_hashes; // ascending
	NetworkSet internal, site_resolvers;
	std::vector<model::SourceAlias> aliases;
	sets::SetTables sets;
	std::vector<std::string> private_domains;
	std::vector<Network> open_networks; // whose clients resolve names that no rule mentions
	std::shared_ptr<const inspection::Rules> tls_rules; // null if the policy has none
	bool has_packet_order, allows_by_default, is_audited;
	bool has_names = false, has_audit_rules = false, has_denials = false;

private:
	void index_sources();
	void index_parents(const model::Policy &policy);
};

} // namespace neuwerk::names
