// Tests which addresses a block of a neighbour covers, and how blocks treat IPv6.
#include "features/blocklist/blocked_hosts.h"

#include "base/address.h"
#include "base/temporary_directory.h"
#include "features/blocklist/exemptions.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::daemon;

namespace {

Address at(std::string_view address)
{
	return parse_address(address).value();
}

struct Link {
	void add(std::string_view address, std::uint8_t mac, std::uint32_t ifindex = 1,
		 std::uint16_t state = NUD_STALE)
	{
		table.push_back({ifindex, at(address), netlink::Mac{2, 0, 0, 0, 0, mac}, state});
	}
	Link()
	{
		add("10.0.0.2", 2);
		add("2001:db8::2", 2);
		add("10.0.0.3", 4);
		add("10.1.0.2", 2, 7);
		add("10.0.0.4", 2, 1, NUD_FAILED);
	}
	std::unique_ptr<BlockedHosts> start()
	{
		const auto probe = [this](std::span<const netlink::Neighbour> entries) {
			std::set<Address> claimed;
			for (const netlink::Neighbour &entry : entries)
				if (!proxied.contains(entry.address))
					claimed.insert(entry.address);
			return claimed;
		};
		return std::make_unique<BlockedHosts>(
			files, path, clock,
			LinkAccess{[this] { return table; },
				   [](std::uint32_t ifindex) { return "eth" + std::to_string(ifindex); },
				   [this](auto) { return is_gateway; }, probe,
				   [this](const Address &) { solicit_count++; }},
			[this] { return exempt; });
	}
	// Returns the addresses that the first block covers besides its own.
	std::string others()
	{
		(void)hosts->widened(blocks);
		hosts->follow([] {});
		std::string found;
		const std::vector<Restriction> all = hosts->widened(blocks);
		for (const Restriction &each : std::span(all).subspan(blocks.size()))
			found += each.subject + ' ';
		return found;
	}

	TemporaryDirectory folder;
	std::string path = folder.path() + "/blocked-hosts";
	SystemFiles files;
	ManualClock clock;
	std::vector<netlink::Neighbour> table;
	std::set<Address> proxied;
	std::vector<Exemption> exempt;
	bool is_gateway = false;
	int solicit_count = 0;
	std::vector<Restriction> blocks{{.subject = "10.0.0.2/32", .until_ms = 1000}};
	std::unique_ptr<BlockedHosts> hosts = start();
};

} // namespace

TEST_CASE_FIXTURE(Link, "a block follows the addresses of its host until it ends")
{
	CHECK(others() == "2001:db8::2/128 ");
	table.clear();
	add("10.0.0.9", 2);
	CHECK(hosts->is_news(table.back()));
	add("10.0.0.2", 4);
	add("2001:db8::4", 4);
	CHECK_FALSE(hosts->is_news(table.back()));
	CHECK(others() == "10.0.0.9/32 2001:db8::2/128 ");
	table = {};
	add("10.0.0.9", 4);
	CHECK(hosts->is_news(table.back()));
	CHECK(others() == "2001:db8::2/128 ");
	blocks.clear();
	CHECK(others().empty());
	CHECK_FALSE(files.read(path));
}

TEST_CASE_FIXTURE(Link, "a block does not spread from a MAC address that stands for several hosts")
{
	SUBCASE("a route names it")
	{
		is_gateway = true;
	}
	SUBCASE("it advertises itself as a router")
	{
		REQUIRE_FALSE(others().empty());
		table[1].is_router = true;
	}
	SUBCASE("it has many addresses")
	{
		for (std::size_t i = 0; i < host_address_limit_count; i++)
			add("2001:db8:9::" + std::to_string(i), 2);
	}
	SUBCASE("it answers for the blocked address as a proxy")
	{
		proxied = {at("10.0.0.2")};
	}
	SUBCASE("it has an exempt address")
	{
		exempt = {{parse_network("2001:db8::2/128").value(), ""}};
	}
	CHECK(others().empty());
}

TEST_CASE_FIXTURE(Link, "a block leaves out the hosts for which its host is a proxy")
{
	add("10.0.0.9", 2);
	proxied = {at("10.0.0.9")};
	CHECK(hosts->examine(at("10.0.0.2")).value().value_or(LinkHost()).uncertain == proxied);
	CHECK(others() == "2001:db8::2/128 ");
}

TEST_CASE_FIXTURE(Link, "an address with two blocks has the later end")
{
	blocks.push_back({.subject = "2001:db8::2/128", .until_ms = 5});
	CHECK(others().empty());
	CHECK(hosts->widened(blocks).back().until_ms == 1000);
}

TEST_CASE_FIXTURE(Link, "a node solicits a blocked address that it has not seen")
{
	table.clear();
	CHECK(others() + others() == "");
	CHECK(solicit_count == 1);
	clock.advance(BlockedHosts::retry_period);
	CHECK(others().empty());
	CHECK(solicit_count == 2);
}

TEST_CASE_FIXTURE(Link, "the hosts are saved in format 1, and their addresses are blocked at the next start")
{
	REQUIRE_FALSE(others().empty());
	CHECK(files.read(path) == "neuwerk blocked hosts 1\n10.0.0.2 eth1 020000000002 2001:db8::2\n");
	table.clear();
	hosts = start();
	CHECK(hosts->widened(blocks).back().subject == "2001:db8::2/128");
	add("2001:db8::7", 2);
	CHECK(others() == "2001:db8::2/128 2001:db8::7/128 ");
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
