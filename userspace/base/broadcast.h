// Delivers each published item to every subscriber, through one bounded queue per subscriber.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

namespace neuwerk {

enum class Overflow { drop_newest, drop_oldest };

// Thread-safe. A slow subscriber loses items and never delays the publisher or another subscriber.
template <typename Item>
class Broadcast {
	struct State;

public:
	struct Options {
		std::size_t queue_limit; // in the unit of size_of
		Overflow overflow;
		std::size_t (*size_of)(const Item &) = nullptr; // default: 1
		std::size_t (*loss_of)(const Item &) = nullptr; // added to the loss count; default: 1
		// If set, writes the loss count into the next item that the subscriber takes.
		void (*report_loss)(Item &, std::uint64_t) = nullptr;
	};

	// Receives the items that are published during its lifetime. It may outlive the Broadcast.
	class Subscription {
	public:
		explicit Subscription(Broadcast &broadcast) : state_(broadcast.state_)
		{
			const std::scoped_lock lock(state_->mutex);
			state_->subscribers.push_back(this);
		}
		Subscription(const Subscription &) = delete;
		Subscription &operator=(const Subscription &) = delete;
		~Subscription()
		{
			const std::scoped_lock lock(state_->mutex);
			std::erase(state_->subscribers, this);
		}

		[[nodiscard]] std::optional<Item> next()
		{
			const std::scoped_lock lock(state_->mutex);
			return queue_.empty() ? std::nullopt : std::optional(take());
		}
		// Returns false if no item arrives within the timeout, or before close().
		[[nodiscard]] bool next(Item &item, std::chrono::milliseconds timeout)
		{
			std::unique_lock lock(state_->mutex);
			state_->published.wait_for(lock, timeout,
						   [this] { return !queue_.empty() || state_->is_closed; });
			if (queue_.empty())
				return false;
			item = take();
			return true;
		}
		// Returns the loss count and resets it.
		[[nodiscard]] std::uint64_t take_lost()
		{
			const std::scoped_lock lock(state_->mutex);
			return std::exchange(lost_, 0);
		}
		[[nodiscard]] bool ended() const
		{
			const std::scoped_lock lock(state_->mutex);
			return state_->is_closed && queue_.empty();
		}
		// `wake` runs after each publish() and close(), and at once if items are queued. It must not
		// block. The publisher may still call it shortly after the subscription is destroyed.
		void on_ready(std::function<void()> wake)
		{
			std::unique_lock lock(state_->mutex);
			wake_ = std::move(wake);
			if (const auto now = queue_.empty() ? nullptr : wake_) {
				lock.unlock();
				now();
			}
		}

	private:
		friend Broadcast;

		void push(const Item &item)
		{
			const Options &options = state_->options;
			if (options.overflow == Overflow::drop_newest && size_ >= options.queue_limit)
				return count_lost(item);
			queue_.push_back(item);
			size_ += options.size_of ? options.size_of(item) : 1;
			while (options.overflow == Overflow::drop_oldest && size_ > options.queue_limit)
				count_lost(pop());
		}
		Item pop()
		{
			Item item = std::move(queue_.front());
			queue_.pop_front();
			size_ -= state_->options.size_of ? state_->options.size_of(item) : 1;
			return item;
		}
		Item take()
		{
			Item item = pop();
			if (state_->options.report_loss)
				state_->options.report_loss(item, std::exchange(lost_, 0));
			return item;
		}
		void count_lost(const Item &item)
		{
			const std::size_t loss = state_->options.loss_of ? state_->options.loss_of(item) : 1;
			lost_ += loss;
			state_->lost += loss;
		}

		std::shared_ptr<State> state_; // Its mutex guards the members below.
		std::deque<Item> queue_;
		std::size_t size_ = 0;
		std::uint64_t lost_ = 0;
		std::function<void()> wake_;
	};

	explicit Broadcast(Options options) : state_(new State{options}) {}
	Broadcast(const Broadcast &) = delete;

	[[nodiscard]] std::shared_ptr<Subscription> subscribe()
	{
		return std::make_shared<Subscription>(*this);
	}
	void publish(const Item &item)
	{
		std::unique_lock lock(state_->mutex);
		for (Subscription *subscriber : state_->subscribers)
			subscriber->push(item);
		unlock_and_wake(lock);
	}
	// Each subscription ends when its queue is empty.
	void close()
	{
		std::unique_lock lock(state_->mutex);
		state_->is_closed = true;
		unlock_and_wake(lock);
	}
	[[nodiscard]] bool closed() const
	{
		const std::scoped_lock lock(state_->mutex);
		return state_->is_closed;
	}
	[[nodiscard]] bool is_read() const // by any subscriber
	{
		const std::scoped_lock lock(state_->mutex);
		return !state_->subscribers.empty();
	}
	[[nodiscard]] std::uint64_t lost() const // by all subscribers so far
	{
		const std::scoped_lock lock(state_->mutex);
		return state_->lost;
	}

private:
	struct State {
		const Options options;
		std::mutex mutex = {};
		std::condition_variable published = {};
		std::vector<Subscription *> subscribers = {};
		std::uint64_t lost = 0;
		bool is_closed = false;
	};

	void unlock_and_wake(std::unique_lock<std::mutex> &lock)
	{
		std::vector<std::function<void()>> wakes;
		for (const Subscription *subscriber : state_->subscribers)
			if (subscriber->wake_)
				wakes.push_back(subscriber->wake_);
		lock.unlock();
		state_->published.notify_all();
		for (const auto &wake : wakes)
			wake();
	}

	const std::shared_ptr<State> state_;
};

} // namespace neuwerk
