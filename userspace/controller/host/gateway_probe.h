// Notices within a second that a gateway has gone silent, or that it is back: the kernel alone takes up to a
// minute, and says that it is there meanwhile.
//
// Stands in front of the kernel's routes. A gateway whose state is asked for here is itself asked by ARP, at
// its MAC; when it is silent, then by broadcast, because another device may have its address now. Safe from
// every thread.
#pragma once

#include "controller/host/arp_table.h"
#include "controller/host/routes.h"

#include <array>
#include <functional>
#include <mutex>

namespace neuwerk::daemon {

class GatewayProbe final : public Routes {
public:
	static constexpr Duration period = std::chrono::milliseconds(300);   // while it answers
	static constexpr Duration pause = std::chrono::milliseconds(150);    // while it does not
	static constexpr Duration patience = std::chrono::milliseconds(400); // then it is silent
	static constexpr std::size_t gateway_limit = 16;                     // the oldest is forgotten

	GatewayProbe(Routes &routes, ArpTable &arp, std::function<Instant()> now)
	    : routes_(routes), arp_(arp), now_(std::move(now))
	{
	}

	Result<std::optional<Route>> to(Address destination) override
	{
		return routes_.to(destination);
	}
	Result<std::optional<Address>> gateway_on(std::uint32_t interface_index, bool with_default,
						  IpFamily family) override
	{
		return routes_.gateway_on(interface_index, with_default, family);
	}
	Result<NeighbourState> neighbour(std::uint32_t interface_index, Address address) override;
	void keep_resolved(std::uint32_t, Address) override {} // neighbour() does

private:
	struct Gateway {
		std::uint32_t interface_index = 0;
		Address address;
		Instant asked{}; // the first question that is not answered; zero: none
		Instant next{};  // question
	};
	[[nodiscard]] Gateway &find(std::uint32_t interface_index, Address address);

	Routes &routes_;
	ArpTable &arp_;
	std::function<Instant()> now_;
	std::mutex mutex_;
	std::array<Gateway, gateway_limit> gateways_{};
	std::size_t oldest_ = 0;
};

// Over the tables of this network namespace.
[[nodiscard]] Routes &probed_routes();

} // namespace neuwerk::daemon
