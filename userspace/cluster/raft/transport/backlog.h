// What waits for a peer: bounded in bytes; when it is full the oldest append messages go, Raft sends them
// again.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>

namespace neuwerk::cluster {

class Backlog {
public:
	// What one message costs beside its bytes, so that many tiny ones are bounded, too.
	static constexpr std::size_t overhead_bytes = 128;

	explicit Backlog(std::size_t limit_bytes);

	// Takes the message in and returns how many others went for it: appends first, oldest first, then the
	// rest. The newest always stays, also where it alone is larger than the limit.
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
