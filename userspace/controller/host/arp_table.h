// What the kernel has of one neighbour, and how to have it asked. IPv6 uses neighbour discovery.
#pragma once

#include "base/clock.h"
#include "base/result.h"
#include "base/ip.h"

#include <cstdint>

namespace neuwerk::daemon {

struct ArpEntry {
	bool exists = false;
	bool is_fixed = false;                    // set by hand, or on a link without ARP: nobody asks
	bool has_mac = false;                     // and uses it
	bool is_resolving = false;                // asked by broadcast, not answered yet
	bool is_probed = false;                   // asked at its MAC, not answered yet
	Duration confirmed_ago = Duration::max(); // since it was last known to be there
};

class ArpTable {
public:
	virtual ~ArpTable() = default;
	[[nodiscard]] virtual Result<ArpEntry> look(std::uint32_t interface_index, Address address) = 0;

	// Now, whatever was asked before; the kernel keeps the neighbour resolved from then on. Without
	// `by_broadcast` only who has the known MAC hears it, and that stays in use meanwhile. An entry that
	// was set by hand stays as it is.
	virtual void ask(std::uint32_t interface_index, Address address, bool by_broadcast) = 0;

	// Tells everybody on the link which MAC an address of this host has now (RFC 5227 §2.3): who
	// remembers another one would go on sending there for up to a minute.
	virtual void announce(std::uint32_t interface_index, Address own_address) = 0;
};

// Of this network namespace.
[[nodiscard]] ArpTable &kernel_arp_table();

} // namespace neuwerk::daemon
