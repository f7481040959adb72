// Defines the events of the DNS proxy. They are published on its thread, before it sends the reply.
#pragma once

#include "base/ip.h"

#include <chrono>
#include <span>
#include <string_view>

namespace neuwerk::telemetry {

// The policy denied a name, or a rule in audit mode would have.
struct DeniedQuery {
	Address client;
	std::string_view name, group, rule;
	std::uint16_t type;
	std::uint32_t generation;
	bool is_audited;
	std::uint16_t server_port = 0; // if the client has sent the name to the explicit proxy port
};

// The proxy replies to a query, whatever its verdict.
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

// A client queried this name, or the answer has it as an alias target.
struct QueriedName {
	Address client;
	std::string_view name, group;
};

// A hostname rule decided a query. Each rule is reported about once in a period.
struct HostnameRuleUsed {
	static constexpr std::chrono::seconds period{5};
	std::string_view group, rule;
};

} // namespace neuwerk::telemetry
