// Tests the text form, the networks and the classes of IPv4 and IPv6 addresses.
#include "base/address.h"

#include <doctest/doctest.h>

#include <ostream>
#include <random>
#include <vector>

using namespace neuwerk;

namespace {

Address ip(std::string_view written)
{
	return parse_address(written).value();
}

} // namespace

TEST_CASE("an address has one value and one text, however it was written")
{
	CHECK(format_address(ip("2001:DB8:0:0::7")) == "2001:db8::7");
	CHECK(ip("::ffff:10.0.0.1") == ipv4(0x0a000001));
	CHECK(ip("::10.0.0.1") != ipv4(0x0a000001));
	CHECK(format_address({}) == "0.0.0.0");
	for (const std::string_view wrong :
	     {std::string_view("::1\0x", 5), {""}, {"[::1]"}, {"fe80::1%eth0"}, {"010.0.0.1"}})
		CHECK_FALSE(parse_address(wrong));
}

TEST_CASE("a network has exactly the addresses that differ from it in host bits")
{
	std::mt19937 random(1);
	Address::Bytes drawn;
	for (std::uint8_t &byte : drawn)
		byte = static_cast<std::uint8_t>(random());
	for (const Address member : {Address(drawn), ipv4(random())})
		for (int length = 0; length <= member.bit_count(); length++) {
			const Network network = Network::around(member, static_cast<std::uint8_t>(length));
			for (int bit = 0; bit < member.bit_count(); bit++) { // from the right
				Address::Bytes other = member.bytes();
				other[15 - bit / 8] ^= 1 << bit % 8;
				REQUIRE(network.contains(Address(other)) ==
					(bit < member.bit_count() - length));
			}
		}
}

TEST_CASE("no network has an address of the other version")
{
	CHECK_FALSE(Network{ip("::"), 0}.contains(ip("10.0.0.1")));
	CHECK_FALSE(Network{ip("0.0.0.0"), 0}.contains(ip("::1")));
	CHECK_FALSE(Network{ip("10.0.0.0"), 8}.contains(ip("2001:db8::10.0.0.1")));
}

TEST_CASE("the kinds of addresses end where their networks do")
{
	const std::pair<std::string_view, std::vector<std::string_view>> kinds[] = {
		{"unspecified", {"0.0.0.0", "::"}},
		{"loopback", {"127.0.0.1", "127.255.255.255", "::1"}},
		{"link-local", {"169.254.0.1", "fe80::1", "febf::1"}},
		{"private", {"10.0.0.0", "172.16.0.0", "172.31.255.255", "192.168.9.9", "fc00::", "fdff::1"}},
		{"public",
		 {"0.0.0.1", "128.0.0.0", "172.32.0.0", "169.255.0.0", "::2", "1::1",
		  "fec0::", "::127.0.0.1"}}};
	for (const auto &[kind, members] : kinds)
		for (const std::string_view written : members) {
			CAPTURE(written);
			CHECK(ip(written).is_unspecified() == (kind == "unspecified"));
			CHECK(ip(written).is_loopback() == (kind == "loopback"));
			CHECK(ip(written).is_link_local() == (kind == "link-local"));
			CHECK(ip(written).is_private() == (kind == "private"));
		}
}
