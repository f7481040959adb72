// Tests the netlink parser on built messages, and the socket with read-only requests about the loopback link.
#include "base/netlink/tables.h"

#include <doctest/doctest.h>

#include <cerrno>

using namespace neuwerk;
using namespace neuwerk::netlink;

namespace {

std::string padded(const auto &value)
{
	std::string bytes(reinterpret_cast<const char *>(&value), sizeof value);
	bytes.resize(NLMSG_ALIGN(bytes.size()));
	return bytes;
}

std::string attribute(std::uint16_t type, const auto &value)
{
	return padded(nlattr{sizeof(nlattr) + sizeof value, type}) + padded(value);
}

} // namespace

TEST_CASE("a neighbour is parsed, and a truncated attribute counts as absent")
{
	const Mac mac{2, 0, 0, 0, 0, 9};
	const Address address(Address::Bytes{0xfe, 0x80, 1});
	const std::string bytes =
		padded(ndmsg{.ndm_ifindex = 4, .ndm_state = NUD_STALE, .ndm_flags = NTF_ROUTER}) +
		attribute(NDA_LLADDR, mac) + attribute(NDA_DST, address.bytes());
	const Neighbour whole = neighbour_of({RTM_NEWNEIGH, bytes});
	CHECK(whole.ifindex == 4);
	CHECK(whole.address == address);
	CHECK(whole.mac == mac);
	CHECK(whole.is_router);
	CHECK(whole.is_usable());
	for (std::size_t size = 0; size < bytes.size(); size++)
		CHECK(neighbour_of({RTM_NEWNEIGH, bytes.substr(0, size)}).address.is_unspecified());
}

TEST_CASE("a socket reports error numbers and serves the next request")
{
	auto socket = Socket::open();
	REQUIRE(socket);
	std::string names;
	const auto note = [&](const Message &link) {
		names += link.attributes<ifinfomsg>().text(IFLA_IFNAME);
	};
	const std::string overlong(Request::limit_bytes, 'x');
	CHECK(socket->ask(link_request(RTM_GETLINK, "nw-absent"), note) == ENODEV);
	CHECK(socket->ask(link_request(RTM_GETLINK, overlong), note) == ERANGE);
	CHECK(socket->ask(link_request(RTM_GETLINK, "lo").put(IFLA_IFALIAS, overlong), note) == EMSGSIZE);
	CHECK(socket->ask(link_request(RTM_GETLINK, "lo"), note) == 0);
	CHECK(names == "lo");
}
