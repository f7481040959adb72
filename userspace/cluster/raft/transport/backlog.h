// Queues the messages for a peer, up to a byte limit. A full queue drops the oldest appends, which Raft
// resends.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>

namespace neuwerk::cluster {

class Backlog {
public:
	// The cost of one message in addition to its bytes, so that many tiny ones are bounded too.
	static constexpr std::size_t overhead_bytes = 128;

	explicit Backlog(std::size_t limit_bytes);

	// Adds the message and returns how many others were dropped: the oldest appends first, then the rest.
	// The newest message always stays, even if it alone exceeds the limit.
	[[nodiscard]] std::size_t push(std::string message, bool is_append);

	[[nodiscard]] std::optional<std::string> pop(); // the oldest
	[[nodiscard]] std::size_t clear();              // how many there were

	[[nodiscard]] std::size_t bytes() const
	{
		return bytes_;
	}
	[[nodiscard]] bool empty() const
	{
		return appends_.empty() && others_.empty();
	}

private:
	struct Waiting {
		std::uint64_t number; // order of arrival over both queues
		std::string message;
	};
	using Queue = std::deque<Waiting>;

	[[nodiscard]] std::string take_front(Queue &queue);

	std::size_t limit_bytes_;
	std::size_t bytes_ = 0;
	std::uint64_t arrived_ = 0;
	Queue appends_, others_;
};

} // namespace neuwerk::cluster
