// Defines hash maps whose key is the outbound tuple of a flow, which stays the same when its entry moves.
#pragma once

#include "path/flow.h"

#include <cstdint>
#include <cstring>
#include <unordered_map>

namespace neuwerk::dataplane {

struct TupleHash {
	std::uint64_t seed; // a secret, so that clients cannot aim at one bucket

	std::size_t operator()(const nw_tuple &tuple) const
	{
		return nw_flow_hash(&tuple, seed);
	}
};

struct TupleEqual {
	bool operator()(const nw_tuple &a, const nw_tuple &b) const
	{
		return std::memcmp(&a, &b, sizeof a) == 0;
	}
};

template <typename T>
using TupleMap = std::unordered_map<nw_tuple, T, TupleHash, TupleEqual>;

} // namespace neuwerk::dataplane
