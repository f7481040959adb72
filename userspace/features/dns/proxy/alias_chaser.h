// Completes an answer whose alias leads to a domain with other upstreams (dns.domains).
//
// The upstream of the alias does not know the target, or knows only its public records.
#pragma once

#include "features/dns/proxy/forwarder.h"

namespace neuwerk::names {

class AliasChaser {
public:
	static constexpr std::uint32_t depth_limit_count = 4; // changes of upstreams in one chain

	AliasChaser(const Settings &settings, Forwarder &forwarder)
	    : settings_(settings), forwarder_(forwarder)
	{
	}

	// Returns the outcome if it is complete. Otherwise the chaser keeps it and queries the target.
	[[nodiscard]] std::optional<Forwarder::Outcome> complete(Forwarder::Outcome outcome);
	// Returns the outcome that has waited for this query, with the target's answer joined to it.
	[[nodiscard]] Forwarder::Outcome join(const Client &sender, const std::optional<Answer> &target,
					      const std::function<Filter(std::string_view name)> &filter_for);

private:
	struct Waiting {
		Forwarder::Outcome outcome;
		std::size_t alias_count; // that stay, up to and including the one that changes the upstreams
		std::uint32_t depth;
	};

	const Settings &settings_;
	Forwarder &forwarder_;
	std::map<std::uint64_t, Waiting> waiting_; // by Client::source_id
	std::size_t waiter_count_ = 0;             // in all of them
	std::uint64_t last_source_id_ = 0;
};

} // namespace neuwerk::names
