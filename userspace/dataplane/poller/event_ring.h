// A bounded ring of events from the packet thread to one reader. Neither side ever waits for the other.
#pragma once

#include "dataplane/events/events.h"

#include <array>
#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>

namespace neuwerk::dataplane {

// An event on its way to subscribers.
struct QueuedEvent {
	EventRecord record;
	std::string server_name = {};
	model::FlowDetails details = {};
};

class EventRing {
public:
	static constexpr std::uint64_t capacity = 16384;

	// Packet thread. False: the ring is full and the event is lost (counted).
	bool push(QueuedEvent event)
	{
		const std::uint64_t head = head_.load(std::memory_order_relaxed);
		if (head - tail_.load(std::memory_order_acquire) == capacity) {
			lost_.fetch_add(1, std::memory_order_relaxed);
			return false;
		}
		(*events_)[head % capacity] = std::move(event);
		const QueuedEvent &next = (*events_)[(head + 1) % capacity];
		__builtin_prefetch(&next.server_name, 1);
		__builtin_prefetch(&next.details, 1);
		head_.store(head + 1, std::memory_order_release);
		return true;
	}

	// Reader.
	std::optional<QueuedEvent> pop()
	{
		const std::uint64_t tail = tail_.load(std::memory_order_relaxed);
		if (tail == head_.load(std::memory_order_acquire))
			return {};
		QueuedEvent event = std::move((*events_)[tail % capacity]);
		tail_.store(tail + 1, std::memory_order_release);
		return event;
	}

	[[nodiscard]] std::size_t size() const
	{
		return head_.load(std::memory_order_relaxed) - tail_.load(std::memory_order_relaxed);
	}

	// From any thread.
	[[nodiscard]] bool is_empty() const
	{
		return head_.load(std::memory_order_relaxed) == tail_.load(std::memory_order_relaxed);
	}
	[[nodiscard]] std::uint64_t lost() const
	{
		return lost_.load(std::memory_order_relaxed);
	}

private:
	std::unique_ptr<std::array<QueuedEvent, capacity>> events_ =
		std::make_unique<std::array<QueuedEvent, capacity>>();
	alignas(64) std::atomic<std::uint64_t> head_ = 0;
	alignas(64) std::atomic<std::uint64_t> tail_ = 0;
	alignas(64) std::atomic<std::uint64_t> lost_ = 0;
};

} // namespace neuwerk::dataplane
