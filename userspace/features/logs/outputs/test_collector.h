// Provides a collector on the loopback interface for tests.
#pragma once

#include "features/logs/outputs/sockets.h"

#include <doctest/doctest.h>
#include <netinet/in.h>
#include <poll.h>

#include <thread>

namespace neuwerk::logs {

inline constexpr Duration test_timeout = std::chrono::seconds(30);

inline bool eventually(const auto &condition)
{
	for (const Instant end = SystemClock().now() + test_timeout; SystemClock().now() < end;
	     std::this_thread::sleep_for(std::chrono::milliseconds(1)))
		if (condition())
			return true;
	return false;
}

inline std::string receive_some(const Fd &socket)
{
	std::string bytes(65'536, 0);
	REQUIRE(await_socket(socket, POLLIN, test_timeout, {}));
	const ssize_t size = recv(socket.get(), bytes.data(), bytes.size(), 0);
	REQUIRE(size > 0);
	return bytes.substr(0, static_cast<std::size_t>(size));
}

struct TestCollector {
	// A TCP collector refuses connections until start_listening().
	explicit TestCollector(int type, std::uint16_t port = 0) : socket(::socket(AF_INET, type, 0))
	{
		sockaddr_in local{AF_INET, htons(port), {htonl(INADDR_LOOPBACK)}};
		socklen_t size = sizeof local;
		REQUIRE(bind(socket.get(), reinterpret_cast<sockaddr *>(&local), size) == 0);
		REQUIRE(getsockname(socket.get(), reinterpret_cast<sockaddr *>(&local), &size) == 0);
		settings.address = {"127.0.0.1", ntohs(local.sin_port)};
		settings.transport = type == SOCK_STREAM ? Transport::tcp : Transport::udp;
	}
	void start_listening() const
	{
		const int window_bytes = 4096;
		REQUIRE(setsockopt(socket.get(), SOL_SOCKET, SO_RCVBUF, &window_bytes, sizeof window_bytes) ==
			0);
		REQUIRE(listen(socket.get(), 4) == 0);
	}
	[[nodiscard]] Fd next_connection() const
	{
		REQUIRE(await_socket(socket, POLLIN, test_timeout, {}));
		return Fd(accept(socket.get(), nullptr, nullptr));
	}

	Fd socket;
	OutputSettings settings{.name = "test", .queue_mib = 1};
};

} // namespace neuwerk::logs
