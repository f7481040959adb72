// Delivers typed events to named subscribers. docs/internals/events.md lists the events and the rules.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

namespace neuwerk::telemetry {

struct Subscriber;
struct Unsubscribe {
	void operator()(Subscriber *subscriber) const;
};
// Ending a subscription waits for running calls of its handler, unless that handler ends it. Declare it after
// the members that the handler uses, and do not end it under a lock that the handler takes.
using Subscription = std::unique_ptr<Subscriber, Unsubscribe>;
using Subscriptions = std::vector<Subscription>;

// Safe from every thread and from handlers. Publishing takes no lock. The feed outlives its subscriptions.
class EventFeed {
public:
	// Exceeding either limit is a programming error, and throws.
	static constexpr std::size_t type_limit_count = 32;
	static constexpr std::size_t subscriber_limit_count = 16; // for each type

	EventFeed();
	~EventFeed();

	// `handler` runs on the threads that publish, possibly on several at once, so it must not wait for
	// I/O. It is skipped while `is_wanted` returns false. References in an event are valid only during
	// the call.
	template <typename Event, typename Handler>
	[[nodiscard]] Subscription subscribe(std::string_view name, Handler handler,
					     std::function<bool()> is_wanted = {})
	{
		return add(
			type_of<Event>(), name,
			[handler = std::move(handler)](const void *event) {
				handler(*static_cast<const Event *>(event));
			},
			std::move(is_wanted));
	}

	// Calls `build` once if a subscriber wants its type of event, and returns after all handlers have
	// run.
	template <typename Build>
	void publish(const Build &build)
	{
		using Event = decltype(build());
		std::optional<Event> event;
		deliver(type_of<Event>(), [&]() -> const void * { return &event.emplace(build()); });
	}

	template <typename Event>
	[[nodiscard]] bool has_subscriber() const
	{
		return has_subscriber(type_of<Event>());
	}

private:
	template <typename Event>
	[[nodiscard]] static std::size_t type_of()
	{
		static const std::size_t type = next_type();
		return type;
	}
	[[nodiscard]] static std::size_t next_type();
	[[nodiscard]] Subscription add(std::size_t type, std::string_view name,
				       std::function<void(const void *)> handler,
				       std::function<bool()> is_wanted);
	void deliver(std::size_t type, const std::function<const void *()> &build);
	[[nodiscard]] bool has_subscriber(std::size_t type) const;

	struct Channel;
	std::vector<Channel> channels_; // by type
};

} // namespace neuwerk::telemetry
