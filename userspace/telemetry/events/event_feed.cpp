// Keeps subscribers in slots that live as long as the feed, so that a publisher needs no lock to read them.
//
//  1. A publisher raises `running`, and then uses the slot only if `is_active` is set.
//  2. Unsubscribing clears `is_active`, and then waits until `running` is zero.
//  3. Both are sequentially consistent, so at least one side sees the other's write.
//  4. A slot is reused only when it is released and `running` is zero.
#include "telemetry/events/event_feed.h"

#include "base/log.h"
#include "base/text.h"

#include <algorithm>
#include <array>
#include <atomic>
#include <condition_variable>
#include <mutex>
#include <stdexcept>

namespace neuwerk::telemetry {

struct Subscriber {
	std::atomic<bool> is_active = false, is_taken = false, has_failed = false;
	std::atomic<int> running = 0;
	std::string name;
	std::function<void(const void *)> handler;
	std::function<bool()> is_wanted;
	std::mutex mutex; // for `finished`
	std::condition_variable finished;
};

struct EventFeed::Channel {
	std::mutex mutex; // for subscribing
	std::atomic<std::size_t> size = 0;
	std::array<std::unique_ptr<Subscriber>, subscriber_limit_count> slots;
};

namespace {

// Marks a subscriber as running. Deliveries nest when a handler publishes.
class Delivery {
public:
	explicit Delivery(Subscriber &subscriber) : subscriber_(subscriber), outer_(innermost_)
	{
		innermost_ = this;
		subscriber_.running++;
	}
	Delivery(const Delivery &) = delete;
	Delivery &operator=(const Delivery &) = delete;
	~Delivery()
	{
		innermost_ = outer_;
		if (--subscriber_.running > 0 || subscriber_.is_active)
			return;
		const std::scoped_lock lock(subscriber_.mutex);
		subscriber_.finished.notify_all();
	}

	[[nodiscard]] static bool is_on_this_thread(const Subscriber &subscriber)
	{
		for (const Delivery *each = innermost_; each; each = each->outer_)
			if (&each->subscriber_ == &subscriber)
				return true;
		return false;
	}

private:
	static inline thread_local const Delivery *innermost_ = nullptr;
	Subscriber &subscriber_;
	const Delivery *const outer_;
};

void call_handler(Subscriber &subscriber, const void *event)
{
	try {
		subscriber.handler(event);
	} catch (const std::exception &error) {
		if (!subscriber.has_failed.exchange(true))
			log::error(text("event subscriber '", subscriber.name, "' failed: ", error.what(),
					"; its further failures are not logged"));
	}
}

} // namespace

void Unsubscribe::operator()(Subscriber *subscriber) const
{
	subscriber->is_active = false;
	if (!Delivery::is_on_this_thread(*subscriber)) {
		std::unique_lock lock(subscriber->mutex);
		subscriber->finished.wait(lock, [&] { return subscriber->running == 0; });
		lock.unlock();
		subscriber->handler = nullptr;
		subscriber->is_wanted = nullptr;
	}
	subscriber->is_taken = false;
}

EventFeed::EventFeed() : channels_(type_limit_count) {}

EventFeed::~EventFeed() = default;

std::size_t EventFeed::next_type()
{
	static std::atomic<std::size_t> count = 0;
	return count++;
}

Subscription EventFeed::add(std::size_t type, std::string_view name,
			    std::function<void(const void *)> handler, std::function<bool()> is_wanted)
{
	Channel &channel = channels_.at(type);
	const std::scoped_lock lock(channel.mutex);
	const auto slot = std::ranges::find_if(channel.slots, [](const auto &each) {
		return !each || (!each->is_taken && each->running == 0);
	});
	if (slot == channel.slots.end())
		throw std::length_error(text("event subscriber '", name, "' exceeds subscriber_limit_count"));
	if (!*slot) {
		*slot = std::make_unique<Subscriber>();
		channel.size++;
	}
	Subscriber &subscriber = **slot;
	subscriber.name = name;
	subscriber.handler = std::move(handler);
	subscriber.is_wanted = std::move(is_wanted);
	subscriber.has_failed = false;
	subscriber.is_taken = true;
	subscriber.is_active = true;
	return Subscription(&subscriber);
}

void EventFeed::deliver(std::size_t type, const std::function<const void *()> &build)
{
	const Channel &channel = channels_.at(type);
	const void *event = nullptr;
	for (std::size_t index = 0, size = channel.size; index < size; index++) {
		Subscriber &subscriber = *channel.slots[index];
		if (!subscriber.is_active) // Busy publishers would otherwise keep `running` above zero.
			continue;
		const Delivery delivery(subscriber);
		if (!subscriber.is_active || (subscriber.is_wanted && !subscriber.is_wanted()))
			continue;
		if (!event)
			event = build();
		call_handler(subscriber, event);
	}
}

bool EventFeed::has_subscriber(std::size_t type) const
{
	const Channel &channel = channels_.at(type);
	return std::any_of(channel.slots.begin(), channel.slots.begin() + channel.size,
			   [](const auto &each) { return each->is_active.load(); });
}

} // namespace neuwerk::telemetry
