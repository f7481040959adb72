// Decides whether a query may be forwarded: by the rules, as an alias target, or for DNSSEC validation.
#pragma once

#include "names/grants.h"
#include "names/message.h"

#include <unordered_set>

namespace neuwerk::names {

class Admission {
public:
	static constexpr std::size_t zone_limit_count = 1 << 16; // in each of two generations

	struct Decision {
		NameVerdict verdict = {};
		std::string origin = {};     // The query asks for an alias target of this allowed name.
		bool is_parent_zone = false; // The answer opens nothing.
	};

	explicit Admission(Grants &grants) : grants_(grants) {}
	[[nodiscard]] Decision decide(const NameRules &rules, const Address &client, const Query &query);
	// A validator will ask for the keys of the zones above this name.
	void expect_validation(std::string_view name);

private:
	[[nodiscard]] bool is_for_validation(const NameRules &rules, const Query &query) const;

	Grants &grants_;
	std::unordered_set<std::size_t> zones_, older_zones_; // hashes
};

} // namespace neuwerk::names
