// Routes, neighbours and links as the kernel has them: questions, and notifications of every change.
#pragma once

#include "base/fd.h"
#include "base/result.h"
#include "dataplane/poller/next_hops.h"

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

namespace neuwerk::dataplane {

class Netlink final : public Kernel {
public:
	// `helper` is the socket of start_neighbour_helper.
	[[nodiscard]] static Result<std::unique_ptr<Netlink>> open(Fd helper);
	~Netlink() override;

	routing::Lookup route(const Address &destination, std::uint32_t table_mark) override;
	std::vector<netlink::InterfaceAddress> ipv4_addresses(std::uint32_t ifindex) override;
	std::optional<Neighbour> route_through(const Address &destination, std::uint32_t ifindex,
					       const Address &source) override;
	Address source_towards(const Address &destination) override;
	std::optional<KnownNeighbour> neighbour(Neighbour neighbour) override;
	std::optional<Link> link(std::uint32_t ifindex) override;
	void manage(Neighbour neighbour) override;
	void forget(Neighbour neighbour) override;
	std::uint64_t now_ns() override;
	void wake_at(std::uint64_t time_ns) override;

	// Has `table` look at everything that changed since the last call, and at what is due; does not wait.
	void pump(NextHopTable &table);
	// What pump() does when the table has lost a port.
	void on_lost_port(std::function<void()> task);
	// Readable when it is time to call pump(): the kernel has reported something, or wake_at() is due.
	[[nodiscard]] std::array<int, 2> fds() const;

private:
	struct Sockets;
	explicit Netlink(std::unique_ptr<Sockets> sockets);
	std::unique_ptr<Sockets> sockets_;
};

} // namespace neuwerk::dataplane
