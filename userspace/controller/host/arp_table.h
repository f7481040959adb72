// Reads the kernel's neighbour entries, and triggers ARP requests. IPv6 uses neighbour discovery.
#pragma once

#include "base/clock.h"
#include "base/result.h"
#include "base/ip.h"

#include <cstdint>

namespace neuwerk::daemon {

struct ArpEntry {
	bool exists = false;
	bool is_fixed = false;                    // static, or on a link without ARP: never probed
	bool has_mac = false;                     // the kernel knows and uses its MAC
	bool is_resolving = false;                // a broadcast request is pending
	bool is_probed = false;                   // a unicast probe is pending
	Duration confirmed_ago = Duration::max(); // since it was last known to be reachable
};

class ArpTable {
public:
	virtual ~ArpTable() = default;
	[[nodiscard]] virtual Result<ArpEntry> lookup(std::uint32_t interface_index, Address address) = 0;

	// Sends a request now, even if one is pending. The kernel keeps the neighbour resolved from then on.
	// Without `by_broadcast`, the request goes to the known MAC, which stays in use meanwhile. A static
	// entry is not changed.
	virtual void ask(std::uint32_t interface_index, Address address, bool by_broadcast) = 0;

	// Announces the current MAC of a local address on the link (RFC 5227 §2.3). Neighbours would
	// otherwise use a stale MAC for up to a minute.
	virtual void announce(std::uint32_t interface_index, Address own_address) = 0;
};

// Returns the table of this network namespace.
[[nodiscard]] ArpTable &kernel_arp_table();

} // namespace neuwerk::daemon
