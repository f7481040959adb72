// Provides a TCP relay between two transports, which tests can stall and cut.
#pragma once

#include "base/fd.h"

#include <netinet/in.h>
#include <sys/socket.h>

#include <array>
#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <list>
#include <mutex>
#include <stdexcept>
#include <thread>
#include <vector>

namespace neuwerk::cluster {

class Relay {
public:
	explicit Relay(std::uint16_t target_port) : target_port_(target_port), listening_(new_socket())
	{
		sockaddr_in address = loopback(0);
		socklen_t length = sizeof address;
		if (bind(listening_.get(), reinterpret_cast<sockaddr *>(&address), length) != 0 ||
		    listen(listening_.get(), 16) != 0 ||
		    getsockname(listening_.get(), reinterpret_cast<sockaddr *>(&address), &length) != 0)
			throw std::runtime_error("relay: no port");
		port_ = ntohs(address.sin_port);
		accepting_ = std::thread([this] { accept_all(); });
	}
	~Relay()
	{
		shutdown(listening_.get(), SHUT_RDWR);
		accepting_.join();
		stall(false);
		cut();
		for (std::thread &pump : pumps_)
			pump.join();
	}

	[[nodiscard]] std::uint16_t port() const
	{
		return port_;
	}
	// While stalled nothing is read from either side; connections are still accepted.
	void stall(bool on)
	{
		{
			const std::scoped_lock lock(mutex_);
			stalled_ = on;
		}
		changed_.notify_all();
	}
	void cut()
	{
		const std::scoped_lock lock(mutex_);
		for (const auto &pair : pairs_)
			for (const Fd &side : pair)
				shutdown(side.get(), SHUT_RDWR);
	}
	// Shrinks the buffers, so that a stall soon blocks the sender in a write, as on a slow link.
	void narrow()
	{
		is_narrow_ = true;
		shrink(listening_.get(), SO_RCVBUF);
	}
	void cut_once_after(std::uint64_t bytes) // towards the target
	{
		cut_at_ = bytes;
	}
	[[nodiscard]] std::uint64_t bytes() const
	{
		return bytes_;
	}
	[[nodiscard]] std::size_t connections() const
	{
		return connections_;
	}

private:
	static Fd new_socket()
	{
		return Fd(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
	}
	static sockaddr_in loopback(std::uint16_t port)
	{
		sockaddr_in address{};
		address.sin_family = AF_INET;
		address.sin_port = htons(port);
		address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
		return address;
	}

	static void shrink(int socket, int buffer)
	{
		const int bytes = 64 << 10;
		(void)setsockopt(socket, SOL_SOCKET, buffer, &bytes, sizeof bytes);
	}
	// The senders are in this process.
	void shrink_senders() const
	{
		for (int socket = 0; socket < FD_SETSIZE; socket++) {
			sockaddr_in peer{};
			socklen_t length = sizeof peer;
			if (getpeername(socket, reinterpret_cast<sockaddr *>(&peer), &length) == 0 &&
			    ntohs(peer.sin_port) == port_)
				shrink(socket, SO_SNDBUF);
		}
	}

	void accept_all()
	{
		while (true) {
			Fd near(accept4(listening_.get(), nullptr, nullptr, SOCK_CLOEXEC));
			if (!near)
				return;
			if (is_narrow_)
				shrink_senders();
			Fd far = new_socket();
			const sockaddr_in address = loopback(target_port_);
			if (connect(far.get(), reinterpret_cast<const sockaddr *>(&address),
				    sizeof address) != 0)
				continue; // closes the near side: the target is away
			const std::scoped_lock lock(mutex_);
			const auto &pair = pairs_.emplace_back(std::array{std::move(near), std::move(far)});
			connections_++;
			pumps_.emplace_back([this, &pair] { pump(pair[0].get(), pair[1].get(), true); });
			pumps_.emplace_back([this, &pair] { pump(pair[1].get(), pair[0].get(), false); });
		}
	}

	void pump(int from, int to, bool is_forward)
	{
		std::array<char, 16384> buffer{};
		while (true) {
			{
				std::unique_lock lock(mutex_);
				changed_.wait(lock, [&] { return !stalled_; });
			}
			const ssize_t count = recv(from, buffer.data(), buffer.size(), 0);
			if (count <= 0 ||
			    send(to, buffer.data(), static_cast<std::size_t>(count), MSG_NOSIGNAL) != count)
				break;
			if (!is_forward)
				continue;
			bytes_ += static_cast<std::uint64_t>(count);
			if (const std::uint64_t at = cut_at_; at != 0 && bytes_ >= at) {
				cut_at_ = 0;
				cut();
			}
		}
		shutdown(from, SHUT_RDWR);
		shutdown(to, SHUT_RDWR);
	}

	const std::uint16_t target_port_;
	const Fd listening_;
	std::uint16_t port_ = 0;
	std::atomic<std::uint64_t> bytes_ = 0, cut_at_ = 0;
	std::atomic<std::size_t> connections_ = 0;
	std::atomic<bool> is_narrow_ = false;
	std::mutex mutex_; // guards the members below
	std::condition_variable changed_;
	bool stalled_ = false;
	std::list<std::array<Fd, 2>> pairs_;
	std::vector<std::thread> pumps_;
	std::thread accepting_;
};

} // namespace neuwerk::cluster
