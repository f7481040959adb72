// Finds the source groups that contain a client, in both address families.
#pragma once

#include "base/ip.h"

#include <span>
#include <vector>

namespace neuwerk::names {

// Sorted networks, none of which lies within another.
class NetworkSet {
public:
	explicit NetworkSet(std::vector<Network> networks = {});

	[[nodiscard]] bool contains(const Address &address) const;
	[[nodiscard]] bool overlaps(const NetworkSet &other) const;
	[[nodiscard]] bool has_family(bool is_ipv4) const;
	[[nodiscard]] const std::vector<Network> &networks() const
	{
		return networks_;
	}
	bool operator==(const NetworkSet &) const = default;

private:
	std::vector<Network> networks_;
};

// A rank is the position of a group in the order of evaluation.
class SourceIndex {
public:
	static constexpr std::uint32_t none = UINT32_MAX;

	struct Source {
		Network network;
		std::uint32_t rank;
	};
	explicit SourceIndex(std::vector<Source> sources = {});

	// Both consider the groups that contain the whole network.
	[[nodiscard]] std::uint32_t first_rank(const Network &clients) const;
	[[nodiscard]] std::vector<std::uint32_t> ranks(const Network &clients) const; // ascending

private:
	struct Node : Source {
		std::uint32_t parent; // the nearest node around this one, or with the same network
		std::uint32_t first_rank;
	};
	[[nodiscard]] std::uint32_t enclosing(std::uint32_t node, const Network &clients) const;
	[[nodiscard]] std::uint32_t innermost(const Network &clients) const;

	std::vector<Node> nodes_; // sorted by network
};

} // namespace neuwerk::names
