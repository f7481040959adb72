// Loads the prefixes from stdin into a real address set and into an LPM trie, and prints timings as JSON.
#include "controller/sets/addresses/set_store.h"
#include "base/address.h"
#include "xdp/private_corridor.h"

#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <malloc.h>

#include <algorithm>
#include <fstream>
#include <iostream>

namespace {

using namespace neuwerk;
using address_sets::Entry;

constexpr std::uint32_t key_count = 1 << 17, update_count = 50'000, round_count = 5;

struct TrieKey {
	std::uint32_t prefix_bits;
	Address address;
};

void require(const Result<> &result)
{
	if (!result)
		throw std::runtime_error(result.error().what);
}

double seconds_of(const auto &work)
{
	const Instant start = SystemClock().now();
	work();
	return std::chrono::duration<double>(SystemClock().now() - start).count();
}

void print(const std::string &name, auto value)
{
	std::cout << ", \"" << name << "\": " << value;
}

std::uint32_t best_run_ns(const bpf_object *object, std::uint32_t table, std::uint32_t keys)
{
	std::uint32_t best_ns = UINT32_MAX;
	for (std::uint32_t round = 0; round < round_count; round++) {
		std::array<std::uint32_t, 16> frame{0, keys - 1, table};
		bpf_test_run_opts run{.sz = sizeof run,
				      .data_in = frame.data(),
				      .data_out = frame.data(),
				      .data_size_in = sizeof frame,
				      .data_size_out = sizeof frame,
				      .repeat = key_count};
		if (bpf_prog_test_run_opts(bpf_program__fd(bpf_object__next_program(object, nullptr)),
					   &run) != 0 ||
		    frame[3] != key_count)
			throw std::runtime_error("a lookup has missed its prefix");
		best_ns = std::min(best_ns, run.duration);
	}
	return best_ns;
}

void measure_lookups(const char *path, const std::string &pin, const std::vector<Network> &networks)
{
	const std::unique_ptr<bpf_object, void (*)(bpf_object *)> object(bpf_object__open(path),
									 bpf_object__close);
	const auto map = [&](const char *name) { return bpf_object__find_map_by_name(object.get(), name); };
	if (!object || bpf_map__reuse_fd(map("address_sets"), Fd(bpf_obj_get(pin.c_str())).get()) != 0 ||
	    bpf_object__load(object.get()) != 0)
		throw std::runtime_error(std::string("cannot load ") + path);
	const int trie = bpf_map__fd(map("trie")), keys = bpf_map__fd(map("keys")), one = 1;
	for (const auto &[address, length] : networks) {
		const TrieKey key{128u - address.bit_count() + length, address};
		bpf_map_update_elem(trie, &key, &one, BPF_ANY);
	}
	for (std::uint32_t i = 0; i < key_count; i++) {
		const TrieKey key{128, networks[std::size_t{i} * 7919 % networks.size()].address};
		bpf_map_update_elem(keys, &i, &key, BPF_ANY);
	}
	for (const std::uint32_t count : {4096u, key_count}) {
		const std::int64_t empty_ns = best_run_ns(object.get(), 0, count);
		print("ns_" + std::to_string(count), best_run_ns(object.get(), 1, count) - empty_ns);
		print("trie_ns_" + std::to_string(count), best_run_ns(object.get(), 2, count) - empty_ns);
	}
}

// Includes the table, which is mapped into this process.
std::uint64_t peak_kib()
{
	std::ifstream status("/proc/self/status");
	std::uint64_t kib = 0;
	for (std::string word; status >> word;)
		if (word == "VmHWM:")
			status >> kib;
	return kib;
}

} // namespace

int main(int count, char **words)
try {
	std::vector<Network> networks;
	for (std::string line; count == 2 && std::cin >> line;)
		networks.push_back(parse_network(line).value());
	if (networks.empty())
		throw std::runtime_error("usage: nw_sets OBJECT <PREFIXES");
	auto made = xdp_test::PrivateCorridor::make({.flow_lines = 1024, .policy_nodes = 64}).value();
	const SystemClock clock;
	address_sets::SetStore store(*made.corridor().shared_memory().address_sets, clock);
	const std::size_t heap_bytes = mallinfo2().uordblks, start_kib = peak_kib();
	std::vector<Entry> entries(networks.size());
	std::ranges::transform(networks, entries.begin(), [](const Network &each) { return Entry{each}; });
	std::cout << "{\"prefixes\": " << networks.size();
	print("load_s", seconds_of([&] { require(store.replace("feed", std::move(entries))); }));
	print("heap_mib", (mallinfo2().uordblks - heap_bytes) >> 20);
	print("peak_mib", (peak_kib() - start_kib) >> 10);
	std::vector<double> times_s;
	for (std::uint32_t i = 0; i < update_count / 2; i++) {
		const Entry entry{networks[i % networks.size()]};
		times_s.push_back(seconds_of([&] { require(store.update("feed", {}, {entry})); }));
		times_s.push_back(seconds_of([&] { require(store.update("feed", {entry}, {})); }));
	}
	std::ranges::sort(times_s);
	print("update_s", times_s[times_s.size() / 2]);
	print("worst_update_s", times_s.back());
	print("table_mib", static_cast<double>(store.table_bytes()) / (1 << 20));
	measure_lookups(words[1], made.pin("address_sets"), networks);
	std::cout << "}\n";
} catch (const std::exception &error) {
	std::cerr << error.what() << '\n';
	return 1;
}
