// Runs the tasks of one thread, and reports when its sockets are ready.
#pragma once

#include "base/clock.h"
#include "base/fd.h"

#include <functional>
#include <memory>

namespace neuwerk::proxy {

class Loop {
public:
	Loop();
	~Loop();

	void run(Duration tick_period, const std::function<void()> &on_tick); // until stop()
	// These two are safe from every thread.
	void stop();
	void post(std::function<void()> task);

private:
	friend class Socket;
	struct Context;
	std::unique_ptr<Context> context_;
};

// A non-blocking socket of one loop, which must outlive it. Its owner does the I/O.
class Socket {
public:
	enum Direction { reading, writing };

	Socket() = default;
	Socket(const Socket &) = delete;
	~Socket();

	// `on_ready` is called when a wait has ended, and never after close().
	[[nodiscard]] bool open(Loop &loop, Fd fd, std::function<void()> on_ready);
	void close();
	[[nodiscard]] Fd release(); // The loop forgets the socket, which stays open.

	[[nodiscard]] int fd() const // -1 while it is closed
	{
		return fd_.get();
	}
	// Ends at once if the socket is ready already.
	void wait(Direction direction);
	[[nodiscard]] bool waits(Direction direction) const
	{
		return waits_[direction];
	}

private:
	friend struct Loop::Context;
	bool watch(std::uint32_t events, int operation);
	void on_events(std::uint32_t events);

	Loop::Context *context_ = nullptr;
	Fd fd_;
	std::function<void()> on_ready_;
	std::uint32_t watched_ = 0; // epoll's events
	bool waits_[2] = {};
};

} // namespace neuwerk::proxy
