// Keeps addresses open for clients that resolve a name once and never again.
//
// 1. Before a grant that a connection has used expires, its name is resolved again. The grant is extended if
//    the answer still has the address. This goes on for `refresh_s` after the last use, at growing intervals.
// 2. Expired and evicted grants are remembered. A denied packet to such an address starts the same lookup,
//    so the client's next attempt passes.
#pragma once

#include "features/dns/proxy/grants.h"

#include <list>
#include <map>

namespace neuwerk::names {

// One thread at a time.
class Refresher {
public:
	static constexpr std::size_t expired_limit_count = 1 << 16, pending_limit_count = 1 << 14;
	static constexpr std::size_t names_per_address = 16;
	static constexpr std::int64_t retry_period_s = 10; // after a denied packet, for each grant

	Refresher(std::uint32_t refresh_s, std::uint32_t idle_s) : refresh_s_(refresh_s), idle_s_(idle_s) {}

	void on_expiring(Grant grant, std::int64_t now_s);
	void on_expired(Grant grant);
	void on_denied_packet(const Address &destination, std::int64_t now_s);
	[[nodiscard]] std::vector<Grant> expired(const Address &address) const; // the latest last

	// Each question needs a call of on_answer(), also if it fails.
	[[nodiscard]] std::vector<Question>
	take_questions(std::size_t limit, const std::function<bool(const Grant &)> &is_allowed);
	// Returns the extended grants.
	[[nodiscard]] std::vector<Grant> on_answer(const Question &question,
						   std::span<const Address> addresses,
						   std::span<const Alias> aliases, std::int64_t now_s);

private:
	struct Expired {
		Grant grant;
		std::int64_t retry_s = INT64_MIN;
	};
	using ExpiredList = std::list<Expired>;
	struct Pending {
		std::vector<Grant> grants;
		std::optional<std::list<Question>::iterator> queued; // none: it was sent
	};
	void enqueue(Grant grant, bool is_urgent);
	void forget(const Grant &grant);

	std::int64_t refresh_s_, idle_s_;
	ExpiredList expired_; // the oldest first
	std::multimap<Address, ExpiredList::iterator> by_address_;
	std::map<Question, Pending> pending_;
	std::list<Question> queue_;
};

} // namespace neuwerk::names
