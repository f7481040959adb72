// Shortens the lookups that a request can do without, while the upstreams leave such lookups unanswered.
//
// An address still shows that a name leads to an internal server. So a lookup is short only with evidence:
//
// 1. A lookup has failed if it ends after `short_timeout` without an answer, or with an error.
// 2. A lookup is short if the last one of its name has failed, or those of `silent_name_count` names in a
//    row at its upstreams. A failure counts for `memory`.
// 3. An answer ends that row and clears its name. An answer after `short_timeout` clears all names, because
//    it shows that waiting helps.
#pragma once

#include "features/dns/proxy/forwarder.h"

#include <deque>

namespace neuwerk::names {

class OptionalLookups {
public:
	static constexpr Duration short_timeout = std::chrono::milliseconds(50);
	static constexpr Duration memory = std::chrono::minutes(5); // the limit of RFC 9520
	static constexpr std::size_t silent_name_count = 3;
	static constexpr std::size_t name_limit_count = 4096; // When it is reached, all are forgotten.

	explicit OptionalLookups(const Settings &settings) : settings_(settings) {}

	void note(const Forwarder::Outcome &outcome, Instant now);
	[[nodiscard]] bool expects_silence(const Query &query, Instant now) const;

	// The forwarder has the same waiter, so its limit applies.
	void shorten(Forwarder::Waiter waiter, Instant now);
	[[nodiscard]] std::optional<Forwarder::Waiter> take_due(Instant now);
	[[nodiscard]] Instant deadline() const;

private:
	struct Row {
		std::size_t name_count = 0;
		Instant until{};
	};

	const Settings &settings_;
	std::map<std::string, Instant, std::less<>> failed_until_; // by Query::key
	std::map<UpstreamSet, Row> rows_;
	std::deque<std::pair<Instant, Forwarder::Waiter>> short_;
};

} // namespace neuwerk::names
