// Names and services in DNS, by a server of one's choice. Each call blocks for seconds at most.
#pragma once

#include "base/result.h"
#include "daemon/config/config.h"

#include <stop_token>

namespace neuwerk::daemon {

struct Resolver {
	std::optional<Endpoint> server; // nullopt: those of the system
	std::stop_token stop;           // ends a call at once

	// An address stands for itself. Each fails with unavailable, naming what was asked for.
	[[nodiscard]] Result<std::vector<Address>> addresses_of(const std::string &host) const;
	[[nodiscard]] Result<std::vector<FabricAddress>> servers_of(const std::string &service) const; // SRV
};

} // namespace neuwerk::daemon
