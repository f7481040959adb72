// Where the seeds of a fabric are, and where the others reach this member. What DNS has said last holds while
// it does not answer. For one thread.
#pragma once

#include "daemon/gossip/resolver.h"
#include "fabric/sockets/sockets.h"

#include <map>

namespace neuwerk::daemon {

class Discovery {
public:
	static constexpr std::size_t seed_limit_count = 256;

	struct Place {
		Endpoint endpoint;
		std::optional<fabric::Gate> websocket;
		bool operator==(const Place &) const = default;
	};

	Discovery(const FabricConfig &config, std::stop_token stop)
	    : config_(config), resolver_{config.dns_server, std::move(stop)}
	{
	}

	// Asks DNS for every name; the first error, after it has asked for the others too.
	[[nodiscard]] Result<> poll();
	[[nodiscard]] std::vector<fabric::Gate> seeds() const;
	// The same as before while that address is still good.
	[[nodiscard]] Result<Place> own_place();

private:
	[[nodiscard]] std::vector<FabricAddress> peers() const;
	[[nodiscard]] std::vector<Address> addresses_of(const std::string &host) const; // the best first
	[[nodiscard]] Result<Endpoint> own_endpoint(const FabricAddress &named) const;
	[[nodiscard]] Result<Endpoint> own_endpoint(const Endpoint &bind) const;

	const FabricConfig &config_;
	const Resolver resolver_;
	std::map<std::string, std::vector<FabricAddress>> services_;
	std::map<std::string, std::vector<Address>> hosts_;
	std::optional<Address> own_address_;
};

} // namespace neuwerk::daemon
