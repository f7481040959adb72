// Decides whether a query may be forwarded: by the rules, as an alias target, or for DNSSEC validation.
#pragma once

#include "features/dns/proxy/answer.h"

#include <map>
#include <unordered_set>

namespace neuwerk::names {

class Admission {
public:
	static constexpr std::size_t zone_limit_count = 1 << 16; // in each of two generations
	static constexpr std::size_t domain_alias_limit_count = 1024;

	struct Decision {
		NameVerdict verdict = {};
		std::string origin = {};     // The query asks for an alias target of this allowed name.
		bool is_parent_zone = false; // The answer opens nothing.
	};

	explicit Admission(Grants &grants) : grants_(grants) {}
	[[nodiscard]] Decision decide(const NameRules &rules, const Address &client, const Query &query);
	// A validator will ask for the keys of the zones above this name.
	void expect_validation(std::string_view name);
	// A caching resolver will apply the alias to other names itself, and query only their targets.
	void expect_targets(const DomainAlias &alias);

private:
	[[nodiscard]] std::vector<std::string> origins_of(std::string_view target, const Address &client);
	[[nodiscard]] bool is_for_validation(const NameRules &rules, const Query &query) const;

	Grants &grants_;
	std::unordered_set<std::size_t> zones_, older_zones_;                        // hashes
	std::map<std::pair<std::string, std::string>, std::int64_t> domain_aliases_; // target, owner: expiry
};

} // namespace neuwerk::names
