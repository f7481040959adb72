// Finds a denied DNS query that the revision before a staged roll-out would have answered.
#pragma once

#include "cluster/distribution/distribution.h"
#include "policy/dns/rules.h"

#include <mutex>
#include <set>

namespace neuwerk::daemon {

class LostNames {
public:
	static constexpr std::size_t query_limit_count = 4096; // between two calls of find()

	// These two are safe from every thread.
	void set_internal_networks(std::vector<Network> internal);
	void add_denied(const Address &client, std::string_view name);

	// Evaluates the recent queries against both bundles. `stable` is null outside a staged roll-out.
	[[nodiscard]] std::optional<std::string> find(const distribution::Bundle *stable,
						      const distribution::Bundle *active);

private:
	using Queries = std::set<std::pair<Address, std::string>>;
	struct Comparison {
		std::pair<std::uint64_t, std::uint64_t> hashes;
		std::optional<names::NameRules> before, after;
	};

	std::mutex mutex_;
	names::Clients clients_; // under mutex_
	Queries denied_;         // under mutex_
	Queries earlier_;        // A denial can arrive before the caller knows of the new bundle.
	Comparison comparison_;
};

} // namespace neuwerk::daemon
