// Shows the answered queries of the proxy to an observer. Without an observer, a query takes no lock here.
#pragma once

#include "base/ip.h"

#include <atomic>
#include <functional>
#include <span>
#include <string_view>
#include <vector>

namespace neuwerk::names {

// The views are valid during the call.
struct AnsweredQuery {
	Address client;
	std::string_view name, origin; // `origin` is the name of which `name` is an alias target, or empty.
	std::string_view group, rule;
	std::string_view reason; // one of NW_DNS_REASONS
	std::span<const Address> addresses;
	std::uint32_t generation;
	std::uint16_t type;
	std::uint8_t rcode;
	bool is_allowed, is_audited;
};

// Set the callbacks before the proxy starts. They run on its thread, before it sends the reply.
class QueryTap {
public:
	std::function<void(const AnsweredQuery &)> on_query; // only while is_watched
	std::function<void(const AnsweredQuery &)> on_every_query;
	// Runs about once in each period for each hostname rule that decides a query.
	std::function<void(std::string_view group, std::string_view rule)> on_rule_used;
	std::function<void(const Address &client, std::string_view name, std::string_view group)> on_name;
	std::atomic<bool> is_watched = false;
	std::atomic<std::uint32_t> period = 0;

	// Only the proxy calls this.
	[[nodiscard]] bool is_first_use(std::uint32_t generation, std::uint32_t group, std::uint32_t rule)
	{
		const Use use{period.load(std::memory_order_relaxed), generation, group, rule};
		Use &slot = uses_[(group * 61 + rule) % slot_count];
		if (slot == use || !on_rule_used)
			return false;
		slot = use;
		return true;
	}

private:
	static constexpr std::size_t slot_count = 16'384;
	using Use = std::array<std::uint32_t, 4>;
	std::vector<Use> uses_ = std::vector<Use>(slot_count);
};

} // namespace neuwerk::names
