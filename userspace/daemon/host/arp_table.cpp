// The kernel's ARP table over libmnl.
#include "daemon/host/arp_table.h"

#include "daemon/host/netlink_request.h"

#include <arpa/inet.h>
#include <linux/neighbour.h>
#include <unistd.h>

#include <cstring>

namespace neuwerk::daemon {

namespace {

int on_arp_entry(const nlmsghdr *message, void *data)
{
	const auto *body = static_cast<const ndmsg *>(mnl_nlmsg_get_payload(message));
	auto &entry = *static_cast<ArpEntry *>(data);
	entry.exists = true;
	entry.is_fixed = body->ndm_state & (NUD_PERMANENT | NUD_NOARP);
	entry.is_resolving = body->ndm_state & NUD_INCOMPLETE;
	entry.is_probed = body->ndm_state & NUD_PROBE;
	entry.has_mac =
		entry.is_fixed || body->ndm_state & (NUD_REACHABLE | NUD_STALE | NUD_DELAY | NUD_PROBE);
	netlink::for_each_attribute(message, sizeof(*body), [&](const nlattr *attribute) {
		if (mnl_attr_get_type(attribute) != NDA_CACHEINFO)
			return;
		nda_cacheinfo ages{};
		std::memcpy(&ages, mnl_attr_get_payload(attribute), sizeof(ages));
		entry.confirmed_ago = std::chrono::milliseconds(
			ages.ndm_confirmed * 1000ull / static_cast<unsigned long>(sysconf(_SC_CLK_TCK)));
	});
	return MNL_CB_OK;
}

class KernelArpTable final : public ArpTable {
public:
	Result<ArpEntry> look(std::uint32_t interface_index, Address address) override
	{
		netlink::Request request(RTM_GETNEIGH, NLM_F_ACK);
		name(request, interface_index, address, NUD_NONE);
		ArpEntry entry; // ENOENT leaves it so
		const auto error = netlink::ask(request, on_arp_entry, &entry);
		return error ? Result<ArpEntry>(entry) : tl::unexpected(error.error());
	}

	// The kernel asks at once when an entry enters one of these states, and only then: every second
	// otherwise.
	void ask(std::uint32_t interface_index, Address address, bool by_broadcast) override
	{
		const auto entry = look(interface_index, address);
		if (!entry || entry->is_fixed)
			return;
		if (entry->has_mac && !by_broadcast) {
			if (entry->is_probed)
				change(interface_index, address, NUD_STALE);
			change(interface_index, address, NUD_PROBE);
		} else if (entry->has_mac || entry->is_resolving) {
			change(interface_index, address, NUD_FAILED);
		}
		netlink::Request request(
			RTM_NEWNEIGH,
			static_cast<std::uint16_t>(
				NLM_F_ACK | (entry->exists ? NLM_F_REPLACE : NLM_F_CREATE | NLM_F_EXCL)));
		name(request, interface_index, address, NUD_NONE);
		mnl_attr_put_u32(request.header(), NDA_FLAGS_EXT, NTF_EXT_MANAGED);
		(void)netlink::ask(request, nullptr, nullptr);
	}

	// The kernel asks for its own address, from that address: that is an announcement.
	void announce(std::uint32_t interface_index, Address own_address) override
	{
		netlink::Request request(RTM_NEWNEIGH, NLM_F_ACK | NLM_F_CREATE | NLM_F_EXCL);
		name(request, interface_index, own_address, NUD_NONE, NTF_USE);
		const auto error = netlink::ask(request, nullptr, nullptr);
		if (!error || *error != 0)
			return;
		netlink::Request end(RTM_DELNEIGH, NLM_F_ACK);
		name(end, interface_index, own_address, NUD_NONE);
		(void)netlink::ask(end, nullptr, nullptr);
	}

private:
	static void name(netlink::Request &request, std::uint32_t interface_index, Address address,
			 std::uint16_t state, std::uint8_t flags = 0)
	{
		auto &body = request.body<ndmsg>();
		body.ndm_flags = flags;
		body.ndm_family = address.is_ipv4() ? AF_INET : AF_INET6;
		body.ndm_ifindex = static_cast<int>(interface_index);
		body.ndm_state = state;
		request.put(NDA_DST, address);
	}
	static void change(std::uint32_t interface_index, Address address, std::uint16_t state)
	{
		netlink::Request request(RTM_NEWNEIGH, NLM_F_ACK | NLM_F_REPLACE);
		name(request, interface_index, address, state);
		(void)netlink::ask(request, nullptr, nullptr);
	}
};

} // namespace

ArpTable &kernel_arp_table()
{
	static KernelArpTable table; // holds nothing
	return table;
}

} // namespace neuwerk::daemon
