// Tests which addresses are offered together with a blocked neighbour, and how blocks treat IPv6.
#include "features/blocklist/neighbours.h"

#include "base/address.h"
#include "features/blocklist/exemptions.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::daemon;

TEST_CASE("a neighbour's other addresses share its interface and MAC address, and a router has none")
{
	const auto entry = [](const char *address, std::uint8_t mac, std::uint32_t ifindex = 1,
			      std::uint16_t state = NUD_STALE) {
		return netlink::Neighbour{ifindex, parse_address(address).value(), netlink::Mac{mac}, state};
	};
	std::vector table{entry("10.0.0.2", 2), entry("2001:db8::2", 2), entry("fe80::2", 2),
			  entry("10.0.0.3", 4), entry("10.1.0.2", 2, 7), entry("10.0.0.4", 2, 1, NUD_FAILED)};
	bool is_gateway = false;
	const auto offered = [&] {
		return other_addresses(table[0].address, table, [&](auto) { return is_gateway; });
	};
	CHECK(offered() == std::vector{table[1].address, table[2].address});
	SUBCASE("a route names it")
	{
		is_gateway = true;
	}
	SUBCASE("it advertises itself as a router")
	{
		table[2].is_router = true;
	}
	SUBCASE("it answers for many hosts")
	{
		table.insert(table.end(), neighbour_address_limit_count, entry("10.0.0.9", 2));
	}
	CHECK(offered().empty());
}

TEST_CASE("an exemption is read from an address or an endpoint of either family")
{
	std::vector<Exemption> found;
	for (const char *written :
	     {"192.0.2.7:9600", "[2001:db8::7]:9600", "2001:db8::1:1", "2001:db8::53%eth0", "fw1:9600"})
		add_exemption(found, written, "");
	std::string networks;
	for (const Exemption &exemption : found)
		networks += format_network(exemption.network) + ' ';
	CHECK(networks == "192.0.2.7/32 2001:db8::7/128 2001:db8::1:1/128 2001:db8::53/128 ");
}
