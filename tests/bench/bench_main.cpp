// The hands of scripts/bench: generates frames, reads the meters, times one program on one frame.
//
//   nw_bench generate FOLDER INTERFACE FLOWS SECONDS DESTINATION MAC TASK   prints the frames taken
//   nw_bench measure SECONDS SINK_PIN|- INTERFACE PID…                         prints JSON, differences
//   nw_bench replay FOLDER TARGET INTERFACE REPEAT DESTINATION MAC FLOWS       prints ns per run and the XDP
//   action
//
// FOLDER holds the BPF objects. TARGET is the pin of a link or of a program. MAC is the appliance's.
// Errors end the program with one line and status 1.
#include "hands.h"

#include <bpf/bpf.h>
#include <bpf/libbpf.h>

#include <net/if.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <span>
#include <sstream>
#include <string>
#include <thread>
#include <vector>

namespace {

using Clock = std::chrono::steady_clock;

// The program that restores frames: where the kernel refuses it as it is, without the step for metadata.
bpf_object *load_replay(const std::string &folder)
{
	const std::string path = folder + "/bench_replay.bpf.o";
	for (const bool has_metadata : {true, false}) {
		bpf_object *object = bpf_object__open_file(path.c_str(), nullptr);
		bpf_map *constants = object ? bpf_object__find_map_by_name(object, ".rodata") : nullptr;
		if (!constants || bpf_map__set_initial_value(constants, &has_metadata, sizeof(has_metadata)))
			break;
		const auto quiet = has_metadata ? libbpf_set_print(nullptr) : nullptr;
		const int failed = bpf_object__load(object);
		if (has_metadata)
			libbpf_set_print(quiet);
		if (!failed)
			return object;
		bpf_object__close(object);
	}
	give_up("load " + path);
}

// Frames that arrived at the sink, over all cores; 0 without a sink.
__u64 arrived_at(const char *pin)
{
	if (std::strcmp(pin, "-") == 0)
		return 0;
	static const int map = bpf_obj_get(pin);
	std::vector<__u64> per_core(static_cast<std::size_t>(libbpf_num_possible_cpus()));
	const __u32 zero = 0;
	if (map < 0 || bpf_map_lookup_elem(map, &zero, per_core.data()))
		give_up(std::string("sink counter ") + pin);
	__u64 sum = 0;
	for (__u64 count : per_core)
		sum += count;
	return sum;
}

// Time on a core since the task started, in ns: first word of schedstat.
__u64 cpu_ns_of(const char *task)
{
	std::ifstream file("/proc/" + std::string(task) + "/schedstat");
	__u64 nanoseconds = 0;
	if (!(file >> nanoseconds))
		give_up(std::string("schedstat of task ") + task);
	return nanoseconds;
}

int measure(std::span<char *> words)
{
	struct Meters {
		Clock::time_point time;
		__u64 arrived, received;
		std::vector<__u64> cpu_ns;
	};
	const auto read_all = [&] {
		Meters meters{Clock::now(), arrived_at(words[1]), counters_of(words[2])[1], {}};
		for (const char *task : words.subspan(3))
			meters.cpu_ns.push_back(cpu_ns_of(task));
		return meters;
	};
	const Meters before = read_all();
	std::this_thread::sleep_for(std::chrono::duration<double>(std::strtod(words[0], nullptr)));
	const Meters after = read_all();
	std::printf("{\"seconds\": %f, \"arrived\": %llu, \"received\": %llu, \"cpu_ns\": [",
		    std::chrono::duration<double>(after.time - before.time).count(),
		    after.arrived - before.arrived, after.received - before.received);
	for (std::size_t i = 0; i < after.cpu_ns.size(); i++)
		std::printf("%s%llu", i ? ", " : "", after.cpu_ns[i] - before.cpu_ns[i]);
	std::printf("]}\n");
	return 0;
}

// The program behind a pin: of a program itself, or the one that a link has attached.
int program_behind(const char *pin)
{
	const int pinned = bpf_obj_get(pin);
	if (pinned < 0)
		give_up(std::string("pin ") + pin);
	bpf_link_info link{};
	__u32 bytes = sizeof(link);
	if (bpf_obj_get_info_by_fd(pinned, &link, &bytes) || !std::strstr(pin, "link_"))
		return pinned;
	const int program = bpf_prog_get_fd_by_id(link.prog_id);
	if (program < 0)
		give_up(std::string("program of ") + pin);
	return program;
}

int replay(std::span<char *> words)
{
	bpf_object *object = load_replay(words[0]);
	nw_bench_settings settings{};
	settings.frame = make_frame(words[4], words[5]);
	read_flows(settings, words[6]);
	set_only_element(object, "settings", &settings);
	const int target = program_behind(words[1]);
	set_only_element(object, "under_test", &target);

	nw_bench_frame data = settings.frame;
	xdp_md context{};
	context.data_end = sizeof(data);
	context.ingress_ifindex = if_nametoindex(words[2]);
	LIBBPF_OPTS(bpf_test_run_opts, options, .data_in = &data, .data_size_in = sizeof(data),
		    .ctx_in = &context, .ctx_size_in = sizeof(context), .repeat = std::atoi(words[3]));
	if (bpf_prog_test_run_opts(program_of(object, "replay"), &options))
		give_up("test run");
	std::printf("%u %u\n", options.duration, options.retval);
	return 0;
}

} // namespace

int main(int count, char **words)
{
	libbpf_set_print([](libbpf_print_level level, const char *format, va_list arguments) {
		return level == LIBBPF_WARN ? std::vfprintf(stderr, format, arguments) : 0;
	});
	const std::span<char *> rest(words + 2, static_cast<std::size_t>(std::max(0, count - 2)));
	const std::string verb = count > 1 ? words[1] : "";
	if (verb == "generate" && rest.size() == 7)
		return generate(rest);
	if (verb == "measure" && rest.size() >= 3)
		return measure(rest);
	if (verb == "replay" && rest.size() == 7)
		return replay(rest);
	std::fprintf(stderr, "nw_bench: generate, measure or replay; see the head of bench_main.cpp\n");
	return 2;
}
