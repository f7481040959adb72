// Runs tasks and timers on Asio, and watches the sockets in an epoll set that Asio watches in turn.
//
// Asio calls epoll_ctl for each wait, which is one of three system calls for each small message. The set here
// is level-triggered, and a socket's registration changes only when it reports an event without a handler.
#include "proxy/loop.h"

#include <boost/asio/io_context.hpp>
#include <boost/asio/posix/stream_descriptor.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>

#include <sys/epoll.h>

#include <array>
#include <atomic>
#include <span>

namespace neuwerk::proxy {

namespace {

constexpr int events_per_round = 64;
// Returning to Asio costs three system calls, so a busy loop waits here. A task of another thread is delayed
// by at most this time.
constexpr int busy_wait_ms = 1;
constexpr int rounds_per_turn = 16;                       // Then the posted tasks and the timer run.
constexpr std::uint32_t event_of[] = {EPOLLIN, EPOLLOUT}; // by Socket::Direction

} // namespace

struct Loop::Context {
	void tick(Duration period, const std::function<void()> &on_tick)
	{
		timer.expires_after(period);
		timer.async_wait([this, period, &on_tick](boost::system::error_code) {
			on_tick();
			tick(period, on_tick);
		});
	}

	void watch_sockets()
	{
		sockets.async_wait(
			boost::asio::posix::descriptor_base::wait_read, [this](boost::system::error_code) {
				for (int round = 0;
				     round < rounds_per_turn && serve_round() && !has_posts.exchange(false);
				     round++) {
				}
				watch_sockets();
			});
	}

	// Returns whether a socket was ready.
	bool serve_round()
	{
		const int count =
			epoll_wait(sockets.native_handle(), events.data(), events_per_round, busy_wait_ms);
		for (unserved = std::span(events).first(static_cast<std::size_t>(std::max(count, 0)));
		     !unserved.empty();) {
			const epoll_event event = unserved.front();
			unserved = unserved.subspan(1);
			if (event.data.ptr)
				static_cast<Socket *>(event.data.ptr)->on_events(event.events);
		}
		return count > 0;
	}

	std::atomic<bool> has_posts = false;
	boost::asio::io_context io{1};
	boost::asio::steady_timer timer{io};
	boost::asio::posix::stream_descriptor sockets{io, epoll_create1(EPOLL_CLOEXEC)};
	std::array<epoll_event, events_per_round> events{};
	std::span<epoll_event> unserved; // of `events`; a closed socket's pointer is null
};

Loop::Loop() : context_(std::make_unique<Context>()) {}

Loop::~Loop() = default;

void Loop::run(Duration tick_period, const std::function<void()> &on_tick)
{
	context_->tick(tick_period, on_tick);
	context_->watch_sockets();
	context_->io.run();
}

void Loop::stop()
{
	context_->io.stop();
}

void Loop::post(std::function<void()> task)
{
	boost::asio::post(context_->io, std::move(task));
	context_->has_posts = true;
}

Socket::~Socket()
{
	close();
}

bool Socket::open(Loop &loop, Fd fd, std::function<void()> on_ready)
{
	close();
	context_ = loop.context_.get();
	fd_ = std::move(fd);
	on_ready_ = std::move(on_ready);
	if (!watch(EPOLLIN, EPOLL_CTL_ADD))
		close();
	return static_cast<bool>(fd_);
}

void Socket::close()
{
	(void)release();
}

Fd Socket::release()
{
	if (!fd_)
		return {};
	// Closing would not remove the registration if another process has the same socket.
	epoll_ctl(context_->sockets.native_handle(), EPOLL_CTL_DEL, fd_.get(), nullptr);
	for (epoll_event &event : context_->unserved)
		if (event.data.ptr == this)
			event.data.ptr = nullptr;
	waits_[reading] = waits_[writing] = false;
	return std::exchange(fd_, {});
}

void Socket::wait(Direction direction)
{
	if (!fd_)
		return;
	waits_[direction] = true;
	if ((watched_ & event_of[direction]) == 0)
		watch(watched_ | event_of[direction], EPOLL_CTL_MOD);
}

// epoll always reports errors. Without any event to watch, it must report them only once.
bool Socket::watch(std::uint32_t events, int operation)
{
	watched_ = events;
	epoll_event event{.events = events != 0 ? events : EPOLLONESHOT, .data = {.ptr = this}};
	return epoll_ctl(context_->sockets.native_handle(), operation, fd_.get(), &event) == 0;
}

void Socket::on_events(std::uint32_t events)
{
	bool has_ended_wait = false;
	std::uint32_t unwanted = 0;
	for (const Direction direction : {reading, writing}) {
		if ((events & (event_of[direction] | EPOLLERR | EPOLLHUP)) == 0)
			continue;
		if (std::exchange(waits_[direction], false))
			has_ended_wait = true;
		else
			unwanted |= event_of[direction];
	}
	if ((watched_ & unwanted) != 0)
		watch(watched_ & ~unwanted, EPOLL_CTL_MOD);
	if (!has_ended_wait)
		return;
	const std::function<void()> on_ready = on_ready_; // The call may close or reopen this socket.
	on_ready();
}

} // namespace neuwerk::proxy
