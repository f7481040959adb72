// The libbpf adapter against a real kernel: attach, publish, explain, restart, uninstall.
#include "private_corridor.h"

#include "abi/version.h"
#include "dataplane/publish/frame.h"
#include "policy/model/policy.h"
#include "path/packet.h"
#include "policy/policy.h"

#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <doctest/doctest.h>

#include <filesystem>
#include <map>

namespace {

using namespace neuwerk;
using xdp_test::PrivateCorridor;

constexpr dataplane::Sizes small{.flow_lines = 1024, .policy_nodes = 4096, .policy_decisions = 4096};
constexpr Address client = ipv4(0x0a000002), server = ipv4(0xc633640a);

policy::CompiledPolicy compiled(const std::string &document, policy::Shape shape = {})
{
	const auto parsed = policy::parse(document, policy::Syntax::yaml);
	REQUIRE_MESSAGE(parsed, (parsed ? "" : parsed.error().what));
	auto compiled = policy::compile(*parsed, {.internal = {{ipv4(0x0a000000), 8}}}, {4096, 4096, shape});
	REQUIRE(compiled);
	return *compiled;
}

const char *const allow_web = "source_groups: [{id: a, mode: enforce, sources: {cidrs: [10.0.0.0/24]}, "
			      "rules: [{id: web, action: allow, match: {proto: tcp, dst_ports: [443]}}]}]";
const char *const deny_all = "source_groups: []";

} // namespace

TEST_CASE("a corridor without a policy drops, with one it decides, and explaining moves no counter")
{
	auto made = PrivateCorridor::make(small);
	REQUIRE_MESSAGE(made, (made ? "" : made.error().what));
	auto &corridor = made->corridor();
	const model::Packet question{client, server, 6, 40000, 443};

	auto before = corridor.explain(question);
	REQUIRE(before);
	CHECK(before->verdict == NW_VERDICT_dropped_no_policy);
	CHECK_FALSE(before->decided);

	REQUIRE(corridor.publish(compiled(allow_web), 1));
	auto after = corridor.explain(question);
	REQUIRE(after);
	CHECK(after->verdict == NW_VERDICT_handed_to_poller);
	CHECK(after->generation == 1);
	CHECK(after->decision.group == 0);
	CHECK(after->decision.rule == 0);

	for (const nw_verdict_count &count : corridor.xdp_verdicts())
		CHECK(count.packets == 0);
}

TEST_CASE("the program of a port uses no private copy of a pinned map")
{
	const auto info_of = [](const Fd &map) {
		bpf_map_info info{};
		__u32 bytes = sizeof(info);
		REQUIRE(bpf_obj_get_info_by_fd(map.get(), &info, &bytes) == 0);
		return info;
	};
	auto made = PrivateCorridor::make(small);
	REQUIRE_MESSAGE(made, (made ? "" : made.error().what));
	std::vector<__u32> ids(64);
	bpf_prog_info program{};
	program.nr_map_ids = static_cast<__u32>(ids.size());
	program.map_ids = reinterpret_cast<std::uintptr_t>(ids.data());
	__u32 bytes = sizeof(program);
	REQUIRE(bpf_obj_get_info_by_fd(made->enforcing_program("inside").value().get(), &program, &bytes) ==
		0);
	ids.resize(program.nr_map_ids);
	REQUIRE(!ids.empty());
	for (const __u32 id : ids) {
		const std::string name = info_of(Fd(bpf_map_get_fd_by_id(id))).name;
		if (const Fd pinned{bpf_obj_get(made->pin(name).c_str())})
			CHECK_MESSAGE(info_of(pinned).id == id, name);
	}
}

TEST_CASE("the counters of an earlier version, which knew fewer verdicts, go on in a larger map")
{
	auto made = PrivateCorridor::make(small);
	REQUIRE_MESSAGE(made, (made ? "" : made.error().what));
	constexpr std::uint32_t earlier_count = 31, key = NW_VERDICT_denied_by_rule;
	LIBBPF_OPTS(bpf_map_create_opts, flags, .map_flags = BPF_F_MMAPABLE);
	const struct {
		const char *name;
		bpf_map_type type;
		const bpf_map_create_opts *options;
	} maps[] = {{"verdicts", BPF_MAP_TYPE_PERCPU_ARRAY, nullptr},
		    {"poller_verdicts", BPF_MAP_TYPE_ARRAY, &flags}};
	const std::vector<nw_verdict_count> counts(static_cast<std::size_t>(libbpf_num_possible_cpus()),
						   {7, 700});
	for (const auto &map : maps) {
		const Fd earlier(bpf_map_create(map.type, map.name, 4, sizeof(nw_verdict_count),
						earlier_count, map.options));
		REQUIRE(bpf_map_update_elem(earlier.get(), &key, counts.data(), 0) == 0);
		std::filesystem::remove(made->pin(map.name));
		REQUIRE(bpf_obj_pin(earlier.get(), made->pin(map.name).c_str()) == 0);
	}

	const auto again =
		dataplane::Corridor::open({.bpffs = std::filesystem::path(made->pin("config")).parent_path(),
					   .ports = {{.interface = "inside", .side = NW_SIDE_INSIDE},
						     {.interface = "outside", .side = NW_SIDE_OUTSIDE}},
					   .sizes = small});
	REQUIRE_MESSAGE(again, (again ? "" : again.error().what));
	CHECK(again->xdp_verdicts()[key].packets == 7 * counts.size());
	CHECK(again->poller_verdicts()[key].bytes == 700);
	CHECK(again->xdp_verdicts()[NW_VERDICT_dropped_checksum].packets == 0);
}

TEST_CASE("a generation must follow the one in force, and a policy that does not fit changes nothing")
{
	auto made = PrivateCorridor::make({.flow_lines = 1024, .policy_nodes = 4, .policy_decisions = 4});
	REQUIRE_MESSAGE(made, (made ? "" : made.error().what));
	auto &corridor = made->corridor();
	REQUIRE(corridor.publish(compiled(deny_all), 1));

	CHECK_FALSE(corridor.publish(compiled(deny_all), 1));
	CHECK_FALSE(corridor.publish(compiled(deny_all), 3));
	std::string big = "source_groups: [{id: a, mode: enforce, sources: {cidrs: [10.0.0.0/24]}, rules: [";
	for (int i = 0; i < 64; i++)
		big += "{id: r" + std::to_string(i) +
		       ", action: allow, match: {proto: tcp, dst_ips: [198.51.100." + std::to_string(i) +
		       "], dst_ports: [" + std::to_string(1000 + 7 * i) + "]}},";
	const auto refused = corridor.publish(compiled(big + "]}]"), 2);
	REQUIRE_FALSE(refused);
	CHECK(refused.error().kind == ErrorKind::resource_exhausted);
	CHECK(corridor.generation() == 1);
}

TEST_CASE("a second open finds maps, link and policy as they were, and loads only a program that differs")
{
	auto made = PrivateCorridor::make(small);
	REQUIRE_MESSAGE(made, (made ? "" : made.error().what));
	REQUIRE(made->corridor().publish(compiled(allow_web), 1));
	const dataplane::CorridorSpec spec{.bpffs = std::filesystem::path(made->pin("x")).parent_path(),
					   .ports = {{.interface = "inside", .side = NW_SIDE_INSIDE},
						     {.interface = "outside", .side = NW_SIDE_OUTSIDE}},
					   .sizes = small};
	const auto program_id = [&] {
		bpf_prog_info info{};
		__u32 bytes = sizeof(info);
		REQUIRE(bpf_obj_get_info_by_fd(made->enforcing_program("inside").value().get(), &info,
					       &bytes) == 0);
		return info.id;
	};
	const __u32 first_id = program_id();

	auto again = dataplane::Corridor::open(spec);
	REQUIRE_MESSAGE(again, (again ? "" : again.error().what));
	CHECK(again->generation() == 1);
	CHECK(program_id() == first_id);
	CHECK(again->explain({client, server, 6, 40000, 443})->verdict == NW_VERDICT_handed_to_poller);

	std::filesystem::remove(made->pin("host_requests")); // The next open creates another map.
	REQUIRE(dataplane::Corridor::open(spec));
	const __u32 second_id = program_id();
	CHECK(second_id != first_id);
	auto other = spec;
	other.forwards_ipv6 = true;
	REQUIRE(dataplane::Corridor::open(other));
	CHECK(program_id() != second_id);

	other.sizes.flow_lines = 2048;
	const auto refused = dataplane::Corridor::open(other);
	REQUIRE_FALSE(refused);
	CHECK(refused.error().what.find("flow_table") != std::string::npos);
	CHECK(refused.error().what.find("uninstall") != std::string::npos);
}

TEST_CASE("maps of another ABI version are replaced, and no port is without a program meanwhile")
{
	auto made = PrivateCorridor::make(small);
	REQUIRE_MESSAGE(made, (made ? "" : made.error().what));
	REQUIRE(made->corridor().publish(compiled(allow_web), 1));
	constexpr std::uint32_t key = 0, value_bytes = 4096;
	for (const char *const name : {"config", "flow_table"}) {
		const Fd other(
			bpf_map_create(BPF_MAP_TYPE_ARRAY, name, sizeof(key), value_bytes, 1, nullptr));
		const std::vector<std::uint32_t> value(value_bytes / sizeof(std::uint32_t),
						       NW_ABI_VERSION + 1);
		REQUIRE(bpf_map_update_elem(other.get(), &key, value.data(), 0) == 0);
		std::filesystem::remove(made->pin(name));
		REQUIRE(bpf_obj_pin(other.get(), made->pin(name).c_str()) == 0);
	}
	const auto link_of = [&] {
		const Fd link(bpf_obj_get(made->pin("link_inside").c_str()));
		bpf_link_info info{};
		__u32 bytes = sizeof(info);
		REQUIRE(bpf_obj_get_info_by_fd(link.get(), &info, &bytes) == 0);
		return info;
	};
	const bpf_link_info before = link_of();

	auto again =
		dataplane::Corridor::open({.bpffs = std::filesystem::path(made->pin("config")).parent_path(),
					   .ports = {{.interface = "inside", .side = NW_SIDE_INSIDE},
						     {.interface = "outside", .side = NW_SIDE_OUTSIDE}},
					   .sizes = small});
	REQUIRE_MESSAGE(again, (again ? "" : again.error().what));
	CHECK(again->generation() == 0);
	REQUIRE(again->publish(compiled(allow_web), 1));
	CHECK(again->explain({client, server, 6, 40000, 443})->verdict == NW_VERDICT_handed_to_poller);
	CHECK(link_of().id == before.id);
	CHECK(link_of().prog_id != before.prog_id);
}

TEST_CASE("uninstall leaves neither pins nor a program")
{
	auto made = PrivateCorridor::make(small);
	REQUIRE_MESSAGE(made, (made ? "" : made.error().what));
	const std::string directory = std::filesystem::path(made->pin("x")).parent_path();

	REQUIRE(dataplane::Corridor::uninstall(directory));
	CHECK_FALSE(std::filesystem::exists(directory));
	CHECK(std::system("ip link show inside | grep -q xdp") != 0);
	CHECK_FALSE(dataplane::Corridor::uninstall(directory));
}

TEST_CASE("every denied packet is counted by rule and destination, and read once by whoever reads")
{
	auto made = PrivateCorridor::make(small);
	REQUIRE_MESSAGE(made, (made ? "" : made.error().what));
	auto &corridor = made->corridor();
	REQUIRE(corridor.publish(compiled(allow_web), 1));
	const auto program = made->enforcing_program("inside");
	REQUIRE_MESSAGE(program, (program ? "" : program.error().what));
	const auto deny = [&](const model::Packet &question, int times) {
		const auto frame = dataplane::frame_of(question, xdp_test::inside_mac);
		for (int i = 0; i < times; i++)
			REQUIRE(PrivateCorridor::run(*program, frame) == 1); // XDP_DROP
	};
	std::uint64_t without_line = 0;
	const auto read = [&] {
		std::map<std::pair<int, int>, std::uint64_t> packets; // protocol, port or ICMP type and code
		without_line = corridor.drain_denials([&](const nw_denial &line, std::uint32_t count) {
			CHECK(line.key.kind == NW_EVENT_denied);
			CHECK(line.key.generation == 1);
			CHECK(line.key.group == NW_NO_GROUP);
			CHECK(line.key.rule == NW_NO_RULE);
			CHECK(line.key.destination.word_be[3] == NW_BE32(server.to_ipv4()));
			CHECK(line.source.word_be[3] == NW_BE32(client.to_ipv4()));
			packets[{line.key.protocol, NW_HOST16(line.key.service_port_be)}] += count;
		});
		return packets;
	};
	deny({client, server, 6, 40000, 80}, 1500); // more than events are reported
	deny({client, server, 17, 40000, 53}, 3);
	deny({client, server, 1, 77, 0, 8, 0}, 2);
	auto packets = read();
	CHECK(packets[{6, 80}] == 1500);
	CHECK(packets[{17, 53}] == 3);
	CHECK(packets[{1, 8 << 8}] == 2);
	CHECK(packets.size() == 3);
	CHECK(read().empty());

	deny({client, server, 17, 40000, 53}, 4);
	packets = read();
	CHECK(packets[{17, 53}] == 4);
	CHECK(packets.size() == 1);
	CHECK(without_line == 0);
	CHECK(corridor.xdp_verdicts()[NW_VERDICT_denied_by_default].packets == 1509);
}

TEST_CASE("an audited deny behind an allow is counted under its own name, by a diagram and by a forest")
{
	auto made = PrivateCorridor::make(small);
	REQUIRE_MESSAGE(made, (made ? "" : made.error().what));
	const auto program = made->enforcing_program("inside");
	const std::string document =
		"source_groups: [{id: a, mode: enforce, sources: {cidrs: [10.0.0.0/24]}, rules: ["
		"{id: all, action: allow, match: {}},"
		"{id: smtp, action: allow, mode: audit, match: {proto: tcp, dst_ports: [25]}},"
		"{id: low, action: deny, mode: audit, match: {proto: tcp, dst_ports: [1-1023]}}]}]";
	std::uint32_t generation = 0;
	for (const std::uint32_t diagram_nodes : {512, 0}) {
		REQUIRE(made->corridor().publish(compiled(document, {.diagram_nodes = diagram_nodes}),
						 ++generation));
		for (const std::uint16_t port : {25, 80, 8080})
			(void)PrivateCorridor::run(
				program.value(),
				dataplane::frame_of({client, server, 6, 40000, port}, xdp_test::inside_mac));
		std::vector<std::array<std::uint32_t, 3>> found;
		(void)made->corridor().drain_denials([&](const nw_denial &line, std::uint32_t) {
			found.push_back({line.key.kind, line.key.rule, NW_HOST16(line.key.service_port_be)});
		});
		CHECK(found == decltype(found){{NW_EVENT_audited, 2, 80}});
	}
}

TEST_CASE("IPv6 is dropped unless it is asked for, and never translated")
{
	auto made = PrivateCorridor::make(small);
	REQUIRE(made);
	const Address six(Address::Bytes{0x20, 0x01, 0x0d, 0xb8});
	CHECK_FALSE(made->corridor().explain({client, six, 6, 40000, 443}));
	CHECK(made->corridor().explain({six, six, 6, 40000, 443}).value().verdict == NW_VERDICT_dropped_ipv6);
	CHECK(made->corridor().configure({.own_addresses = std::vector(NW_OWN_IPV6_LIMIT, six)}));
	CHECK_FALSE(made->corridor().configure({.own_addresses = std::vector(NW_OWN_IPV6_LIMIT + 1, six)}));
	CHECK_FALSE(made->corridor().configure({.external = {six}}));
}
