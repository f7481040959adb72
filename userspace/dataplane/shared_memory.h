// The pinned memory that names work with. Empty: this node has no data ports.
#pragma once

#include "abi/flow.h"

#include <cstdint>
#include <functional>
#include <span>

namespace neuwerk::dataplane {

struct SharedMemory {
	std::span<__u64> grants; // both halves of abi/grant.h
	std::uint64_t hash_seed = 0;
	using Lines = std::span<const nw_flow_line>;
	std::function<Lines()> flow_lines = [] { return Lines(); }; // the table grows
};

} // namespace neuwerk::dataplane
