// Looks up addresses and SRV records (RFC 2782) for the node's own connections. Each call blocks.
#pragma once

#include "base/ip.h"
#include "base/result.h"

#include <chrono>
#include <optional>
#include <stop_token>
#include <vector>

namespace neuwerk::resolver {

struct ServiceTarget {
	std::string host;
	std::uint16_t port;
	std::uint16_t priority; // lower first
	std::uint16_t weight;   // higher first
};

struct Resolver {
	std::optional<Endpoint> server = {}; // nullopt: the servers in resolv.conf
	std::stop_token stop = {};           // cancels a call
	std::chrono::milliseconds attempt_timeout = std::chrono::seconds(1);
	bool searches_services = true; // servers_of() also tries the search domains in resolv.conf.

	// Both fail with not_found if there is no such record, and otherwise with unavailable.
	// A literal address needs no lookup.
	[[nodiscard]] Result<std::vector<Address>> addresses_of(const std::string &host) const;
	[[nodiscard]] Result<std::vector<ServiceTarget>> servers_of(const std::string &service) const;
	// Looks in /etc/hosts, and then for a PTR record.
	[[nodiscard]] Result<std::vector<std::string>> names_of(const Address &address) const;
};

// Puts the targets in the order in which to try them: the lowest priority first, then the highest weight.
void sort_by_priority(std::vector<ServiceTarget> &targets);

// Parses the response to an SRV query. Fails with not_found if it names no server, or only the target ".".
[[nodiscard]] Result<std::vector<ServiceTarget>> read_service_answer(std::string_view message);

} // namespace neuwerk::resolver
