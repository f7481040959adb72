// Tests that packets round-trip between text and frames, and that the text shows wrong checksums.
#include "packet_text.h"

#include "path/packet.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

namespace {

using namespace neuwerk::packets;

constexpr Mac from = {2, 0, 0, 0, 0, 1}, to = {2, 0, 0, 0, 0, 2};

std::vector<std::uint8_t> frame_of_line(const std::string &line)
{
	const auto packet = read_packet(line);
	REQUIRE_MESSAGE(packet, (packet ? "" : packet.error().what));
	const auto frame = frame_of(*packet, {{"$p", 1025}, {"$i", 7}}, to, from);
	REQUIRE(frame);
	return *frame;
}

constexpr std::size_t ip = NW_ETHERNET_BYTES, icmp = ip + 20, quoted_ip = icmp + 8,
		      quoted_udp = quoted_ip + 20;

} // namespace

TEST_CASE("a frame reads as the line that it was written from")
{
	for (const std::string line :
	     {"10.0.0.2:40000 198.51.100.10:443 tcp SYN,ACK ttl 3 payload 11",
	      "10.0.0.2:40000 198.51.100.10:443 tcp", "10.0.0.2:77 198.51.100.10 icmp echo-request",
	      "198.51.100.10 203.0.113.1:77 icmp echo-reply payload 9",
	      "10.0.0.2:5001 198.51.100.10:53 udp payload 3 checksum none",
	      "10.0.0.2 198.51.100.10 proto 47 ip-options 83040800",
	      "10.0.0.2:5001 198.51.100.10:53 udp id 7 more payload 1472",
	      "10.0.0.2 198.51.100.10 udp id 7 offset 1480 payload 100",
	      "10.0.0.2 198.51.100.10 icmp id 65535 offset 65528 more payload 8",
	      // NOLINTNEXTLINE(bugprone-suspicious-missing-comma): one text
	      "198.51.100.1 203.0.113.1 icmp 3/4 mtu 1400 about 203.0.113.1:40000 198.51.100.10:443 tcp "
	      "PSH,ACK payload 1448",
	      "198.51.100.1 203.0.113.1 icmp 11/0 about 203.0.113.1:77 198.51.100.10 icmp echo-request ttl 1",
	      "198.51.100.1 203.0.113.1 icmp 3/3 about 203.0.113.1:5001 198.51.100.10:9 udp payload 700 "
	      "quoted "
	      "8",
	      "198.51.100.1 203.0.113.1 icmp 3/3 about 203.0.113.1:5001 198.51.100.10:9 tcp quoted 8"})
		CHECK(line_of(frame_of_line(line)) == line);
}

TEST_CASE("a quote holds what an error of 576 bytes can")
{
	const auto frame = frame_of_line("198.51.100.1 203.0.113.1 icmp 3/4 mtu 1400 about "
					 "203.0.113.1:40000 198.51.100.10:443 tcp ACK payload 1448");
	CHECK(frame.size() == NW_ETHERNET_BYTES + 576);
}

TEST_CASE("a wrong checksum is shown at its layer, also in a truncated quote")
{
	const std::string error = "198.51.100.1 203.0.113.1 icmp 3/3 about ";
	const std::string about = "203.0.113.1:5001 198.51.100.10:9 udp payload 700";
	const auto line_after_change = [&](std::size_t position) {
		auto frame = frame_of_line(error + about);
		frame[position] ^= 0x40;
		return line_of(frame);
	};
	CHECK(line_after_change(ip + 10) ==
	      "198.51.100.1 203.0.113.1 icmp 3/3 BAD IP CHECKSUM about " + about);
	// What the error's own checksum covers makes it wrong as well.
	const std::string wrong = "198.51.100.1 203.0.113.1 icmp 3/3 BAD CHECKSUM about " + about;
	CHECK(line_after_change(icmp + 2) == wrong);
	CHECK(line_after_change(quoted_ip + 10) == wrong + " BAD IP CHECKSUM");
	CHECK(line_after_change(quoted_udp + 6) == wrong + " BAD CHECKSUM");
	CHECK(line_after_change(quoted_udp + 8) == wrong + " BAD CHECKSUM");
}

TEST_CASE("a packet may be wrong on purpose")
{
	CHECK(line_of(frame_of_line("10.0.0.2:1 198.51.100.10:2 tcp SYN ip-checksum wrong")) ==
	      "10.0.0.2:1 198.51.100.10:2 tcp SYN BAD IP CHECKSUM");
	CHECK(line_of(frame_of_line("10.0.0.2:1 198.51.100.10:2 udp checksum wrong")) ==
	      "10.0.0.2:1 198.51.100.10:2 udp BAD CHECKSUM");
}

TEST_CASE("names work inside a quote as they do outside")
{
	const std::string line = "198.51.100.1 203.0.113.1 icmp 3/3 about 203.0.113.1:$p 198.51.100.10:9 udp "
				 "id $i";
	const auto frame = frame_of_line(line);
	Names names;
	bind_names(*read_packet(line), frame, names);
	CHECK(names == Names{{"$p", 1025}, {"$i", 7}});
	CHECK(line_of(*read_packet(line), names) == line_of(frame));
}

TEST_CASE("an invalid line is refused, and the error names the wrong words")
{
	const struct {
		const char *line, *words;
	} wrong[] = {
		{"10.0.0.2 198.51.100.10 tcp syn", "not an option: syn"},
		{"10.0.0.2 198.51.100.10 udp offset 7", "a multiple of 8, not at 7"},
		{"10.0.0.2 198.51.100.10 udp ip-options 0102", "not 2: 0102"},
		{"10.0.0.2 198.51.100.10 udp ip-options 0102030", "not bytes in hexadecimal"},
		{"10.0.0.2 198.51.100.10 icmp 3/4 about 1.2.3 4.5.6.7 udp", "not an IPv4 address: 1.2.3"},
		{"10.0.0.2 198.51.100.10 udp ttl", "not a number up to 255"},
	};
	for (const auto &each : wrong) {
		CAPTURE(each.line);
		const auto packet = read_packet(each.line);
		REQUIRE(!packet);
		CHECK_MESSAGE(packet.error().what.contains(each.words), packet.error().what);
	}
}
