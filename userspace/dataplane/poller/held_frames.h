// Holds first packets while their next hop is resolved, so that a new client's first burst is not lost.
#pragma once

#include "abi/config.h"
#include "dataplane/poller/data_ports.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <vector>

namespace neuwerk::dataplane {

class HeldFrames {
public:
	static constexpr std::size_t limit = 256; // Linux queues about as many for one neighbour.
	static constexpr std::uint64_t patience_ns = 2'000'000'000;

	struct Held {
		Packet packet;
		std::uint64_t since_ns;
		std::uint16_t hop;
		std::uint8_t port; // where it came in
	};

	HeldFrames()
	{
		frames_.reserve(limit + 1);
	}

	// Returns the frame to drop if the queue was full. That is the oldest frame of the next hop with the
	// most frames, so a flood to a silent host cannot keep other hosts out.
	[[nodiscard]] std::optional<Held> hold(const Held &frame)
	{
		frames_.push_back(frame);
		count_by_hop_[frame.hop]++;
		if (frames_.size() <= limit)
			return std::nullopt;
		const auto count_of_hop = [this](const Held &held) { return count_by_hop_[held.hop]; };
		return take(std::ranges::max_element(frames_, {}, count_of_hop));
	}

	[[nodiscard]] bool is_empty() const
	{
		return frames_.empty();
	}
	[[nodiscard]] const Held &oldest() const
	{
		return frames_.front();
	}
	[[nodiscard]] Held take_oldest()
	{
		return take(frames_.begin());
	}
	[[nodiscard]] std::size_t count() const
	{
		return frames_.size();
	}

private:
	Held take(std::vector<Held>::iterator position)
	{
		const Held frame = *position;
		frames_.erase(position);
		count_by_hop_[frame.hop]--;
		return frame;
	}

	std::vector<Held> frames_; // oldest first
	std::vector<std::uint16_t> count_by_hop_ = std::vector<std::uint16_t>(NW_NEXT_HOP_LIMIT);
};

} // namespace neuwerk::dataplane
