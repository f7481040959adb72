// Compiles a list of filters, checks XDP against it and times lookups, for `scripts/bench classifier`.
//
//   nw_lookups LOOKUP.bpf.o PACKETS [RULES] < FILTERS
//
// With RULES, it generates random filters. It prints one line of JSON.
#include "abi/forest.h"
#include "policy/model/abi_address.h"
#include "path/decide.h"
#include "path/question.h"
#include "properties/embedding.h"
#include "properties/filters.h"
#include "xdp/private_corridor.h"

#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <malloc.h>

#include <cstring>
#include <ctime>
#include <fstream>
#include <iostream>
#include <sstream>

namespace {

using namespace neuwerk;
using properties::FilterPolicy;

constexpr int round_count = 9;
constexpr std::uint32_t usual_key_count = 4096;
constexpr std::uint32_t run_count = 1u << 17; // also the number of lookups
constexpr dataplane::Sizes sizes{.flow_lines = 1024};

std::ostringstream figures; // printed at the end, because the dataplane logs in between

// The filters as they are, or with their bits in the third and fourth group of IPv6 addresses.
struct Family {
	std::optional<properties::Embedding> embedding;

	[[nodiscard]] model::Packet of(const model::Packet &packet, properties::Random &random) const
	{
		return embedding ? embedding->of(packet, random) : packet;
	}
	[[nodiscard]] std::string key(const char *name) const
	{
		return std::string(embedding ? R"(, "ipv6_)" : R"(, ")") + name + R"(": )";
	}
};

template <typename T>
T must(Result<T> result)
{
	if (!result)
		throw std::runtime_error(result.error().what);
	if constexpr (!std::is_void_v<T>)
		return std::move(*result);
}

double cpu_s()
{
	return static_cast<double>(std::clock()) / CLOCKS_PER_SEC;
}

long status_mib(std::string_view key)
{
	std::ifstream status("/proc/self/status");
	long kib = 0;
	for (std::string word; status >> word;)
		if (word == key)
			status >> kib;
	return kib / 1024;
}

policy::CompiledPolicy timed_compile(const model::Policy &policy)
{
	malloc_trim(0);
	std::ofstream("/proc/self/clear_refs") << "5"; // resets the peak
	const long before_mib = status_mib("VmRSS:");
	const double start_s = cpu_s();
	const policy::CompiledPolicy compiled = must(policy::compile(policy, {}, {}));
	const double compiled_s = cpu_s();
	const std::size_t unreached = policy::unreached(policy, compiled).size();
	figures << R"("compile_s": )" << compiled_s - start_s << R"(, "unreached_s": )"
		<< cpu_s() - compiled_s << R"(, "unreached": )" << unreached << R"(, "peak_mib": )"
		<< status_mib("VmHWM:") - before_mib << R"(, "bytes": )"
		<< compiled.nodes().size_bytes() + compiled.decisions().size_bytes();
	return compiled;
}

// Packets that XDP drops before the policy, such as martians, are evaluated only in user space.
void check(const FilterPolicy &filters, const policy::CompiledPolicy &compiled, dataplane::Corridor &corridor,
	   std::size_t packet_count, const Family &family)
{
	properties::Random random(2);
	std::size_t wrong = 0;
	for (std::size_t asked = 0; asked < packet_count;) {
		const model::Packet packet = filters.packet_on_edges(random),
				    sent = family.of(packet, random);
		const nw_decision walked = policy::walk(compiled, sent);
		const dataplane::Explanation in_xdp = must(corridor.explain(sent));
		wrong += !filters.is_right(packet, walked) ||
			 (in_xdp.decided && std::memcmp(&in_xdp.decision, &walked, sizeof walked) != 0);
		asked += in_xdp.decided;
	}
	figures << family.key("packets") << packet_count << family.key("mismatches") << wrong;
}

class Lookup {
public:
	Lookup(const char *path, const xdp_test::PrivateCorridor &made)
	    : object_(bpf_object__open(path), bpf_object__close)
	{
		if (!object_)
			throw std::runtime_error(std::string("cannot open ") + path);
		for (const char *name : {"policy_nodes", "policy_decisions"})
			bpf_map__reuse_fd(bpf_object__find_map_by_name(object_.get(), name),
					  Fd(bpf_obj_get(made.pin(name).c_str())).get());
		if (bpf_object__load(object_.get()) != 0)
			throw std::runtime_error(std::string("cannot load ") + path);
	}

	// IPv4 uses the bank of the odd generations, and IPv6 the other one.
	void prepare_lookups(const FilterPolicy &filters, const Family &family)
	{
		properties::Random random(3);
		const int map = bpf_object__find_map_fd_by_name(object_.get(), "questions");
		const int tuples = bpf_object__find_map_fd_by_name(object_.get(), "tuples");
		for (std::uint32_t i = 0; i < run_count; i++) {
			const model::Packet packet = family.of(filters.packet_inside(random), random);
			nw_tuple tuple{};
			tuple.source = model::to_abi(packet.source);
			tuple.destination = model::to_abi(packet.destination);
			tuple.protocol = packet.protocol;
			tuple.source_port_be = NW_BE16(packet.source_port);
			tuple.destination_port_be = NW_BE16(packet.destination_port);
			nw_question question{.first_node = family.embedding ? 0 : sizes.policy_nodes,
					     .first_decision = family.embedding ? 0 : sizes.policy_decisions};
			nw_decide_fields(&tuple, packet.icmp_type, packet.icmp_code, question.value);
			bpf_map_update_elem(map, &i, &question, BPF_ANY);
			bpf_map_update_elem(tuples, &i, &tuple, BPF_ANY);
		}
	}

	// Returns the time of the best round, minus that of a run without a lookup.
	[[nodiscard]] long net_ns(std::uint32_t root, std::uint32_t key_count) const
	{
		long with = LONG_MAX, without = LONG_MAX;
		for (int round = 0; round < round_count; round++) {
			with = std::min(with, run_ns(root, key_count));
			without = std::min(without, run_ns(0, key_count));
		}
		return with - without;
	}

private:
	[[nodiscard]] long run_ns(std::uint32_t root, std::uint32_t key_count) const
	{
		const std::array<std::uint32_t, 16> frame{0, key_count - 1, root};
		bpf_test_run_opts run{.sz = sizeof run,
				      .data_in = frame.data(),
				      .data_size_in = sizeof frame,
				      .repeat = run_count};
		const int program =
			bpf_program__fd(bpf_object__find_program_by_name(object_.get(), "lookup"));
		if (bpf_prog_test_run_opts(program, &run) != 0 || run.retval != XDP_DROP)
			throw std::runtime_error("the test run failed");
		return run.duration;
	}

	std::unique_ptr<bpf_object, decltype(&bpf_object__close)> object_;
};

// For comparison, times the same policy as a decision diagram, if that fits the maps.
void time_diagram(const FilterPolicy &filters, dataplane::Corridor &corridor, const Lookup &lookup)
{
	const auto diagram =
		policy::compile(filters.policy(), {}, {.shape = {.diagram_nodes = sizes.policy_nodes}});
	if (!diagram || diagram->root() == NW_REF_FOREST)
		return;
	must(corridor.publish(*diagram, 3));
	figures << R"(, "diagram_ns": )" << lookup.net_ns(diagram->root(), usual_key_count)
		<< R"(, "diagram_bytes": )"
		<< diagram->nodes().size_bytes() + diagram->decisions().size_bytes();
}

// Returns the root of the policy.
std::uint32_t prepare_ipv6(const FilterPolicy &filters, dataplane::Corridor &corridor, Lookup &lookup,
			   std::size_t packet_count)
{
	const Family family{{{32}}};
	const model::Policy policy = family.embedding->of(filters.policy());
	const double start_s = cpu_s();
	const policy::CompiledPolicy compiled = must(policy::compile(policy, {}, {}));
	figures << family.key("compile_s") << cpu_s() - start_s << family.key("bytes")
		<< compiled.nodes().size_bytes() + compiled.decisions().size_bytes();
	must(corridor.publish(compiled, 2));
	check(filters, compiled, corridor, packet_count, family);
	lookup.prepare_lookups(filters, family);
	return compiled.root();
}

// The families take turns, so that a change in the machine's speed affects both.
void time_families(const Lookup &ipv4, std::uint32_t ipv4_root, const Lookup &ipv6, std::uint32_t ipv6_root)
{
	constexpr int turn_count = 3;
	std::array<long, turn_count> ipv4_ns{}, ipv6_ns{};
	for (int turn = 0; turn < turn_count; turn++) {
		ipv4_ns[turn] = ipv4.net_ns(ipv4_root, usual_key_count);
		ipv6_ns[turn] = ipv6.net_ns(ipv6_root, usual_key_count);
	}
	std::ranges::sort(ipv4_ns);
	std::ranges::sort(ipv6_ns);
	figures << R"(, "ns_)" << usual_key_count << R"(": )" << ipv4_ns[turn_count / 2] << R"(, "ipv6_ns": )"
		<< ipv6_ns[turn_count / 2];
}

void run(std::span<char *> words)
{
	if (words.size() < 3)
		throw std::runtime_error("usage: nw_lookups LOOKUP.bpf.o PACKETS [RULES] < FILTERS");
	properties::Random random(1);
	auto given = words.size() > 3 ? properties::random_filters(random, std::stoul(words[3]))
				      : must(properties::read_filters(std::cin));
	const FilterPolicy filters(std::move(given));
	figures << R"({"rules": )" << filters.size() << R"(, "groups": )"
		<< filters.policy().source_groups.size() << ", ";
	const policy::CompiledPolicy compiled = timed_compile(filters.policy());
	auto made = must(xdp_test::PrivateCorridor::make(sizes, true));
	must(made.corridor().publish(compiled, 1));
	check(filters, compiled, made.corridor(), std::stoul(words[2]), {});
	Lookup lookup(words[1], made);
	lookup.prepare_lookups(filters, {});
	for (const std::uint32_t key_count : {64u, run_count})
		figures << R"(, "ns_)" << key_count << R"(": )" << lookup.net_ns(compiled.root(), key_count);
	Lookup ipv6(words[1], made);
	const std::uint32_t ipv6_root =
		prepare_ipv6(filters, made.corridor(), ipv6, std::stoul(words[2]) / 4);
	time_families(lookup, compiled.root(), ipv6, ipv6_root);
	time_diagram(filters, made.corridor(), lookup);
	figures << "}\n";
	std::cout << figures.str();
}

} // namespace

int main(int count, char **words)
{
	try {
		run({words, static_cast<std::size_t>(count)});
		return 0;
	} catch (const std::exception &error) {
		std::cerr << "nw_lookups: " << error.what() << '\n';
		return 1;
	}
}
