// Implements the event loop with Boost.Asio.
#include "base/event_loop.h"

#include <boost/asio/io_context.hpp>
#include <boost/asio/posix/stream_descriptor.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/signal_set.hpp>
#include <boost/asio/steady_timer.hpp>

#include <list>
#include <utility>

namespace neuwerk {

namespace asio = boost::asio;

namespace {

struct Readable {
	asio::posix::stream_descriptor descriptor;
	std::function<void()> task;

	void wait()
	{
		descriptor.async_wait(asio::posix::descriptor_base::wait_read,
				      [this](boost::system::error_code error) {
					      if (error)
						      return;
					      task();
					      wait();
				      });
	}
};

struct Signal {
	asio::signal_set set; // cannot be moved
	std::function<void()> task;

	Signal(asio::io_context &context, int number, std::function<void()> what)
	    : set(context, number), task(std::move(what))
	{
	}

	void wait()
	{
		set.async_wait([this](boost::system::error_code error, int) {
			if (error)
				return;
			task();
			wait();
		});
	}
};

struct Ticker {
	asio::steady_timer timer;
	Duration period;
	std::function<void()> task;

	// Ticks fall on multiples of the period, or of a second, so that several share one wake-up.
	void wait()
	{
		const Duration step = std::min<Duration>(period, std::chrono::seconds(1));
		const auto due = asio::steady_timer::clock_type::now() + period + step / 2;
		timer.expires_at(due - due.time_since_epoch() % step);
		timer.async_wait([this](boost::system::error_code error) {
			if (error)
				return;
			task();
			wait();
		});
	}
};

} // namespace

struct EventLoop::State {
	asio::io_context context{1};
	asio::executor_work_guard<asio::io_context::executor_type> work{context.get_executor()};
	std::list<Readable> readables;
	std::list<Signal> signals;
	std::list<Ticker> tickers;
	std::list<asio::steady_timer> delays;
	std::mutex turn;
	std::mutex mutex;
	bool closed = false; // under mutex
};

EventLoop::EventLoop() : state_(std::make_unique<State>()) {}

EventLoop::~EventLoop()
{
	for (Readable &readable : state_->readables)
		(void)readable.descriptor.release();
}

std::mutex &EventLoop::turn()
{
	return state_->turn;
}

std::function<void()> EventLoop::in_turn(std::function<void()> task)
{
	return [this, task = std::move(task)] {
		const std::scoped_lock lock(state_->turn);
		task();
	};
}

void EventLoop::on_readable(int fd, std::function<void()> task)
{
	state_->readables.push_back(
		{asio::posix::stream_descriptor(state_->context, fd), in_turn(std::move(task))});
	state_->readables.back().wait();
}

void EventLoop::on_signal(int number, std::function<void()> task)
{
	state_->signals.emplace_back(state_->context, number, in_turn(std::move(task)));
	state_->signals.back().wait();
}

void EventLoop::every(Duration period, std::function<void()> task)
{
	state_->tickers.push_back({asio::steady_timer(state_->context), period, in_turn(std::move(task))});
	state_->tickers.back().wait();
}

void EventLoop::after(Duration delay, std::function<void()> task)
{
	const auto timer = state_->delays.emplace(state_->delays.end(), state_->context, delay);
	timer->async_wait([this, timer, task = in_turn(std::move(task))](boost::system::error_code error) {
		if (error)
			return;
		state_->delays.erase(timer);
		task();
	});
}

bool EventLoop::run_for(Duration time)
{
	state_->context.run_for(time);
	return !state_->context.stopped();
}

void EventLoop::run()
{
	state_->context.run();
}

void EventLoop::stop()
{
	state_->context.stop();
}

void EventLoop::close()
{
	{
		const std::scoped_lock lock(state_->mutex);
		state_->closed = true;
	}
	// Run the tasks that were posted before the flag was set, because their callers are waiting.
	state_->context.restart();
	state_->context.poll();
}

bool EventLoop::post(std::function<void()> task)
{
	const std::scoped_lock lock(state_->mutex);
	if (state_->closed)
		return false;
	asio::post(state_->context, in_turn(std::move(task)));
	return true;
}

} // namespace neuwerk
