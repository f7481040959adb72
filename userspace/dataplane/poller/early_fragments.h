// Holds fragments that arrive before the first fragment of their datagram, which alone has the ports. Any
// network can reorder packets (RFC 4787 REQ-14).
#pragma once

#include "dataplane/flows/fragment.h"
#include "dataplane/poller/data_ports.h"
#include "path/parse.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

namespace neuwerk::dataplane {

class EarlyFragments {
public:
	static constexpr std::size_t limit = 64; // 65,535 bytes need 45 fragments on Ethernet
	static constexpr std::uint64_t timeout_ns = 500'000'000;

	using Datagram = DatagramId;
	struct Held {
		Packet packet;
		std::uint64_t since_ns;
		std::uint8_t port; // the ingress port
		Datagram datagram;
	};

	EarlyFragments()
	{
		held_.reserve(limit);
	}

	// Returns the datagram that this frame begins, if held fragments wait for it. Call it before the
	// frame is rewritten.
	[[nodiscard]] std::optional<Datagram> awaited(std::span<const std::uint8_t> frame) const
	{
		const auto fragment = held_.empty() ? std::nullopt : fragment_in(frame);
		if (!fragment || fragment->offset_bytes != 0)
			return {};
		const Datagram &datagram = fragment->datagram;
		const bool is_awaited = std::ranges::find(held_, datagram, &Held::datagram) != held_.end();
		return is_awaited ? std::optional(datagram) : std::nullopt;
	}

	// `frame` belongs to `packet`. Returns false if there is no space for it.
	[[nodiscard]] bool hold(Packet packet, std::span<const std::uint8_t> frame, std::uint8_t port,
				std::uint64_t since_ns)
	{
		const auto fragment = fragment_in(frame);
		if (!fragment || held_.size() == limit)
			return false;
		held_.push_back({packet, since_ns, port, fragment->datagram});
		return true;
	}

	// Removes the oldest fragment of a datagram.
	[[nodiscard]] std::optional<Held> take(const Datagram &datagram)
	{
		return take_at(std::ranges::find(held_, datagram, &Held::datagram));
	}
	// Removes a fragment that has timed out.
	[[nodiscard]] std::optional<Held> take_expired(std::uint64_t now_ns)
	{
		const bool is_due = !held_.empty() && now_ns - held_.front().since_ns > timeout_ns;
		return take_at(is_due ? held_.begin() : held_.end());
	}
	[[nodiscard]] std::size_t count() const
	{
		return held_.size();
	}

private:
	std::optional<Held> take_at(std::vector<Held>::iterator place)
	{
		if (place == held_.end())
			return {};
		const Held held = *place;
		held_.erase(place);
		return held;
	}

	std::vector<Held> held_; // oldest first
};

} // namespace neuwerk::dataplane
