// Connects to a collector, and sends datagrams. A stop token cancels every wait.
#pragma once

#include "base/fd.h"
#include "base/ip.h"
#include "features/logs/outputs/writer.h"

namespace neuwerk::logs {

inline constexpr Duration connect_timeout = std::chrono::seconds(5);
inline constexpr Duration no_timeout = Duration::max();

// Returns whether one of the poll(2) events, or an error, occurred in time.
[[nodiscard]] bool await_socket(const Fd &socket, short events, Duration timeout,
				const std::stop_token &stop);
// Returns and clears the pending errno of the socket.
[[nodiscard]] int take_socket_error(const Fd &socket);
// Returns 0 or an errno.
[[nodiscard]] int send_datagram(const Fd &socket, std::string_view bytes, const std::stop_token &stop);

class Dialer {
public:
	explicit Dialer(NodeEndpoint target) : target_(std::move(target)) {}

	// Returns a non-blocking socket. Each call resolves the name, and takes the next of its addresses.
	[[nodiscard]] Result<Fd> connect(int type, const std::stop_token &stop);
	// Returns whether the name now resolves, but not to the address of the last connection.
	[[nodiscard]] bool has_moved(const std::stop_token &stop) const;
	[[nodiscard]] std::unexpected<Error> failure(std::string_view operation, int error_number) const;

private:
	const NodeEndpoint target_;
	Address address_;
	std::size_t attempt_count_ = 0;
};

class UdpSender {
public:
	// UDP has no flow control, and a collector's default receive buffer holds about 100 datagrams.
	static constexpr std::size_t burst_count = 32;
	static constexpr Duration burst_pause = std::chrono::milliseconds(1);
	// The first datagram waits this long for an ICMP error, so that a closed port does not drain the
	// queue.
	static constexpr Duration refusal_timeout = std::chrono::milliseconds(100);
	static constexpr Duration lookup_period = std::chrono::minutes(1);

	UdpSender(NodeEndpoint target, const Clock &clock) : dialer_(std::move(target)), clock_(clock) {}

	// Call this before each send(). Returns whether the socket is new.
	[[nodiscard]] Result<bool> open(const std::stop_token &stop);
	[[nodiscard]] Result<> send(std::string_view bytes, const std::stop_token &stop);

private:
	Dialer dialer_;
	const Clock &clock_;
	Fd socket_;
	std::size_t sent_count_ = 0; // on this socket
	Instant lookup_due_{};
};

} // namespace neuwerk::logs
