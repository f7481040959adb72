// Describes the pinned memory that DNS grants and address sets use.
#pragma once

#include "abi/address_set.h"
#include "abi/flow.h"
#include "abi/slow_path.h"
#include "base/ip.h"
#include "base/result.h"

#include <cstdint>
#include <functional>
#include <optional>
#include <span>

namespace neuwerk::dataplane {

// The array of abi/address_set.h. Use it from one thread at a time.
class SetMemory {
public:
	virtual ~SetMemory() = default;
	[[nodiscard]] virtual std::span<nw_set_node> nodes() = 0; // empty before the first grow()
	// Moves the nodes into a larger, zeroed array. A failure changes nothing.
	[[nodiscard]] virtual Result<> grow(std::uint32_t node_count) = 0;
	// Returns when every lookup that began before the call has ended.
	[[nodiscard]] virtual Result<> wait_for_readers() = 0;
	// Runs after new roots were published. `written` has the references of the nodes that are new.
	virtual void on_commit(std::span<const std::uint32_t> /*written*/) {}
	// Makes the next packet of every flow evaluate the policy again.
	virtual void reevaluate_flows() = 0;
};

// It is empty on a node without data ports.
struct SharedMemory {
	std::span<__u64> grants; // both banks of abi/grant.h
	std::uint64_t hash_seed = 0;
	using Lines = std::span<const nw_flow_line>;
	std::function<Lines()> flow_lines = [] { return Lines(); }; // the table grows
	SetMemory *address_sets = nullptr;
	// Returns the external address of a client's new flows, or nullopt if its pool has none.
	std::function<std::optional<Address>(const Address &client, std::uint8_t uplink,
					     const Address &masqueraded)>
		external_address_of = {};
	nw_slow_path *slow_path = nullptr;
};

} // namespace neuwerk::dataplane
