// Compares the filter interpreter with that of libpcap, and checks the requests that are refused.
#include "features/capture/filter.h"

#include "features/capture/request.h"
#include "path/filter.h"

#include <doctest/doctest.h>
#include <pcap/pcap.h>

#include <random>

using namespace neuwerk;

namespace {

// Most bytes are 0 or 1, so that addresses and ports match by chance.
nw_capture_head random_head(std::mt19937 &random)
{
	nw_capture_head head{.frame_bytes = static_cast<__u32>(random() % NW_CAPTURE_HEAD_BYTES + 1)};
	for (__u8 &byte : head.byte)
		byte = static_cast<__u8>(random() % (random() % 8 ? 2 : 256));
	const int type = std::array{0x0800, 0x0800, 0x86dd, 0x8100, 0x0806}[random() % 5];
	head.byte[12] = static_cast<__u8>(type >> 8);
	head.byte[13] = static_cast<__u8>(type);
	head.byte[14] = static_cast<__u8>(0x45 + random() % 3);
	head.byte[type == 0x86dd ? 20 : 23] = std::array<__u8, 5>{0, 1, 6, 17, 58}[random() % 5];
	return head;
}

Result<capture::Request> request_of(const std::string &query)
{
	const api::Request request{.method = api::Method::post, .query = query};
	const std::vector<dataplane::PortSpec> ports{{"lan", NW_SIDE_INSIDE}, {"wan", NW_SIDE_OUTSIDE}};
	return capture::read_request({request, {}, {}}, ports);
}

} // namespace

TEST_CASE("the interpreter agrees with libpcap on random frames")
{
	std::mt19937 random(1); // NOLINT(bugprone-random-generator-seed): a failure must be repeatable
	for (const std::string expression :
	     {"host 1.0.0.1", "not net 1.0.0.0/8", "tcp port 257", "portrange 1-256", "icmp6 or arp",
	      "ip6 net 100::/8 or vlan 257", "tcp[tcpflags] & tcp-fin != 0", "greater 100",
	      "ip6 protochain 1", "ether[1] / ether[2] = 1", "ether[1] % ether[2] = 0",
	      "(ether[0:4] << ether[5]) > (ether[6:2] >> ether[9])", "ether[ether[0:4]] = 1",
	      "-ether[1] * 3 + len > 90", "((ether[1] ^ ether[2]) | ether[3]) - ether[4] >= 1",
	      "ether[252:4] != 0"}) {
		CAPTURE(expression);
		const nw_filter filter = capture::compile_filter(expression).value();
		const auto *program = reinterpret_cast<const bpf_insn *>(filter.instruction);
		int matches = 0, differences = 0;
		constexpr int frames = 4000;
		for (int i = 0; i < frames; i++) {
			const nw_capture_head head = random_head(random);
			nw_filter_state state{};
			const int ours = nw_filter_matches(&filter, &head, &state);
			matches += ours;
			differences += ours != (bpf_filter(program, head.byte, head.frame_bytes,
							   head.frame_bytes) != 0);
		}
		CHECK(differences == 0);
		CHECK((matches > 0 && matches < frames));
	}
}

TEST_CASE("a filter that never returns matches nothing")
{
	const nw_filter endless{{{BPF_JMP | BPF_JA, 0, 0, UINT32_MAX}}};
	const nw_capture_head head{};
	nw_filter_state state{};
	CHECK(!nw_filter_matches(&endless, &head, &state));
}

TEST_CASE("a bad parameter of a capture is refused by name")
{
	std::string many_hosts = "filter=ip";
	for (int i = 1; i < 70; i++)
		many_hosts += "+or+host+" + std::to_string(i) + "::1";
	const std::vector<std::pair<std::string, std::string>> cases{
		{"filter=tcp+and", "syntax error"},
		{"filter=udp[300]=1", "first 256 bytes"},
		{"filter=inbound", "not supported"},
		{"filter=tcp%00x", "null byte"},
		{"filter=" + std::string(3000, '('), "longer than"},
		{many_hosts, "the limit is 512"},
		{"address=10.0.0.2+or+tcp", "address"},
		{"port=70000", "port"},
		{"verdict=unknown", "verdict"},
		{"interface=lo", "expected lan, wan, or any"},
		{"duration=0", "duration"},
		{"duration=86401", "duration"},
		{"count=-1", "count"},
		{"size=100", "size"},
		{"snaplen=x", "snaplen"}};
	for (const auto &each : cases) {
		CAPTURE(each.first);
		const auto request = request_of(each.first);
		REQUIRE(!request);
		CHECK_MESSAGE(request.error().what.contains(each.second), request.error().what);
	}
	CHECK(request_of("address=10.0.0.2&address=2001:db8::/32&port=1-9&proto=6&snaplen=0"));
}
