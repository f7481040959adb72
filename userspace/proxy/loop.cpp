// Adapts Asio's reactor.
#include "proxy/loop.h"

#include <boost/asio/io_context.hpp>
#include <boost/asio/posix/basic_stream_descriptor.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>

namespace neuwerk::proxy {

struct Loop::Context {
	void tick(Duration period, const std::function<void()> &on_tick)
	{
		timer.expires_after(period);
		timer.async_wait([this, period, &on_tick](boost::system::error_code) {
			on_tick();
			tick(period, on_tick);
		});
	}

	boost::asio::io_context io{1};
	boost::asio::steady_timer timer{io};
};

Loop::Loop() : context_(std::make_unique<Context>()) {}

Loop::~Loop() = default;

void Loop::run(Duration tick_period, const std::function<void()> &on_tick)
{
	context_->tick(tick_period, on_tick);
	context_->io.run();
}

void Loop::stop()
{
	context_->io.stop();
}

void Loop::post(std::function<void()> task)
{
	boost::asio::post(context_->io, std::move(task));
}

// A pending wait keeps it alive.
struct Socket::State {
	using Descriptor =
		boost::asio::posix::basic_stream_descriptor<boost::asio::io_context::executor_type>;

	Descriptor descriptor;
	Socket *owner; // null after close()
	std::function<void()> on_ready;
};

Socket::~Socket()
{
	close();
}

bool Socket::open(Loop &loop, Fd fd, std::function<void()> on_ready)
{
	close();
	auto state = std::make_shared<State>(
		State{State::Descriptor(loop.context_->io), this, std::move(on_ready)});
	boost::system::error_code error;
	if (state->descriptor.assign(fd.get(), error))
		return false;
	fd_ = fd.release();
	state_ = std::move(state);
	return true;
}

void Socket::close()
{
	if (!state_)
		return;
	boost::system::error_code ignored;
	(void)state_->descriptor.close(ignored);
	state_->owner = nullptr;
	state_.reset();
	fd_ = -1;
	waits_[reading] = waits_[writing] = false;
}

void Socket::wait(Direction direction)
{
	if (!state_ || std::exchange(waits_[direction], true))
		return;
	state_->descriptor.async_wait(direction == reading ? State::Descriptor::wait_read
							   : State::Descriptor::wait_write,
				      [state = state_, direction](boost::system::error_code) {
					      if (!state->owner)
						      return;
					      state->owner->waits_[direction] = false;
					      state->on_ready();
				      });
}

} // namespace neuwerk::proxy
