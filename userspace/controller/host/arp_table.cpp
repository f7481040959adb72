// Implements ArpTable on the kernel's neighbour tables.
#include "controller/host/arp_table.h"

#include "base/helper/helper.h"
#include "base/netlink/tables.h"

namespace neuwerk::daemon {

namespace {

ArpEntry arp_entry_of(const std::optional<netlink::Neighbour> &found)
{
	if (!found)
		return {};
	return {.exists = true,
		.is_fixed = found->is_fixed(),
		.has_mac = found->is_usable(),
		.is_resolving = (found->state & NUD_INCOMPLETE) != 0,
		.is_probed = (found->state & NUD_PROBE) != 0,
		.confirmed_ago = found->confirmed_ago ? Duration(*found->confirmed_ago) : Duration::max()};
}

class KernelArpTable final : public ArpTable {
public:
	Result<ArpEntry> lookup(std::uint32_t interface_index, Address address) override
	{
		return netlink::Socket::open().transform([&](netlink::Socket socket) {
			return arp_entry_of(netlink::NeighbourEntry{socket, interface_index, address}.read());
		});
	}

	// The kernel sends a request at once only when an entry enters one of these states. Otherwise it
	// sends one every second.
	void ask(std::uint32_t interface_index, Address address, bool by_broadcast) override
	{
		using enum helper::NeighbourAction;
		if (helper::is_connected())
			return (void)helper::call(helper::AskNeighbour{by_broadcast ? broadcast : probe,
								       interface_index, address});
		auto socket = netlink::Socket::open();
		if (!socket)
			return;
		const netlink::NeighbourEntry entry{*socket, interface_index, address};
		const ArpEntry now = arp_entry_of(entry.read());
		if (now.is_fixed)
			return;
		if (now.has_mac && !by_broadcast) {
			if (now.is_probed)
				entry.set_state(NUD_STALE);
			entry.set_state(NUD_PROBE);
		} else if (now.has_mac || now.is_resolving) {
			entry.set_state(NUD_FAILED);
		}
		entry.manage(now.exists ? NLM_F_REPLACE : NLM_F_CREATE | NLM_F_EXCL);
	}

	// An announcement is a request whose sender and target are both the local address.
	void announce(std::uint32_t interface_index, Address own_address) override
	{
		if (helper::is_connected())
			return (void)helper::call(helper::AskNeighbour{helper::NeighbourAction::announce,
								       interface_index, own_address});
		if (auto socket = netlink::Socket::open()) {
			const netlink::NeighbourEntry entry{*socket, interface_index, own_address};
			if (entry.create_and_solicit())
				entry.remove();
		}
	}
};

} // namespace

ArpTable &kernel_arp_table()
{
	static KernelArpTable table; // stateless
	return table;
}

} // namespace neuwerk::daemon
