// Turns the wheel of generator.bpf.c for a while.
#include "hands.h"

#include <bpf/bpf.h>

#include <linux/if_packet.h>
#include <net/if.h>
#include <sched.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/socket.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <thread>

namespace {

constexpr const char *wheel = "wheel", *rim = "rim";

// The pair lives in this namespace as long as this object.
class Wheel {
public:
	Wheel()
	{
		remove(); // of a run that was killed
		if (std::system("ip link add rim type veth peer name wheel && ip link set rim up && "
				"ip link set wheel up") != 0)
			give_up("a veth pair for the generator");
	}
	Wheel(const Wheel &) = delete;
	Wheel &operator=(const Wheel &) = delete;
	~Wheel()
	{
		remove();
	}

private:
	static void remove()
	{
		(void)!std::system("ip link delete rim 2>/dev/null");
	}
};

// Lets a thread of its own poll the wheel, on this thread's core and below its priority, as it never rests. A
// soft interrupt would hold the core against the sink that shares it.
void poll_in_thread()
{
	// /sys shows the interfaces of the network namespace in which it was mounted.
	if (unshare(CLONE_NEWNS) || mount("none", "/", nullptr, MS_REC | MS_PRIVATE, nullptr) ||
	    mount("none", "/sys", "sysfs", 0, nullptr))
		give_up("mount /sys");
	std::ofstream(std::string("/sys/class/net/") + wheel + "/threaded") << 1 << std::flush;
	cpu_set_t cores;
	sched_param priority{};
	if (sched_getaffinity(0, sizeof(cores), &cores) || sched_getparam(0, &priority))
		give_up("read the scheduling of this thread");
	priority.sched_priority = std::max(0, priority.sched_priority - 1);
	for (const auto &process : std::filesystem::directory_iterator("/proc")) {
		std::string name;
		std::getline(std::ifstream(process.path() / "comm"), name);
		if (!name.starts_with(std::string("napi/") + wheel))
			continue;
		const pid_t thread = std::atoi(process.path().filename().c_str());
		if (sched_setaffinity(thread, sizeof(cores), &cores) ||
		    sched_setscheduler(thread, sched_getscheduler(0), &priority))
			give_up("schedule " + name);
		return;
	}
	give_up("the thread that polls the wheel");
}

void set_way(bpf_object *object, nw_bench_way way, const char *interface)
{
	const __u32 key = way, index = if_nametoindex(interface);
	if (!index || bpf_map_update_elem(bpf_object__find_map_fd_by_name(object, "ways"), &key, &index, 0))
		give_up(std::string("interface ") + interface);
}

// The frames that go round from now on; from a packet socket, as there is nothing else to begin with.
void start_turning(const nw_bench_frame &frame)
{
	sockaddr_ll address{};
	address.sll_family = AF_PACKET;
	address.sll_ifindex = static_cast<int>(if_nametoindex(rim));
	const int sender = socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC, 0);
	for (int i = 0; i < NW_BENCH_WHEEL_FRAMES; i++)
		if (sendto(sender, &frame, sizeof(frame), 0, reinterpret_cast<const sockaddr *>(&address),
			   sizeof(address)) < 0)
			give_up("packet socket");
}

// The file has lines "ADDRESS PORT".
void read_targets(nw_bench_settings &settings, const char *path, const char *mac)
{
	std::ifstream file(path);
	std::string address;
	for (__u16 port = 0; settings.target_count < NW_BENCH_TARGETS && file >> address >> port;) {
		const nw_bench_frame frame = settings.frame = make_frame(address.c_str(), mac, port);
		settings.targets[settings.target_count++] = {frame.ip.destination_be,
							     frame.udp.destination_be, frame.ip.checksum_be,
							     frame.udp.checksum_be};
	}
	if (!settings.target_count)
		give_up(std::string("no target in ") + path);
}

} // namespace

// DESTINATION: an address, or @FILE with one for each flow.
// TASK: the thread that polls the device's interface, or the sink's if none is to be lost; 0 sends slowly,
// without looking at the device.
int generate(std::span<char *> words)
{
	bpf_object *object = load(words[0], "generator");
	auto *settings = static_cast<nw_bench_settings *>(
		mmap(nullptr, sizeof(nw_bench_settings), PROT_READ | PROT_WRITE, MAP_SHARED,
		     bpf_object__find_map_fd_by_name(object, "settings"), 0));
	if (settings == MAP_FAILED)
		give_up("map settings");
	if (words[4][0] == '@')
		read_targets(*settings, words[4] + 1, words[5]);
	else
		settings->frame = make_frame(words[4], words[5]);
	read_flows(*settings, words[2]);
	settings->device_task = static_cast<__u32>(std::strtoul(words[6], nullptr, 10));

	const Wheel turns;
	set_way(object, NW_BENCH_WAY_DEVICE, words[1]);
	set_way(object, NW_BENCH_WAY_RIM, rim);
	if (!bpf_program__attach(bpf_object__find_program_by_name(object, "count_taken")))
		give_up("tracepoint napi_poll");
	if (!bpf_program__attach_xdp(bpf_object__find_program_by_name(object, "generate"),
				     static_cast<int>(if_nametoindex(wheel))))
		give_up("attach the generator");
	poll_in_thread();
	const __u64 before = counters_of(words[1])[9];
	start_turning(settings->frame);
	const auto end = std::chrono::steady_clock::now() +
			 std::chrono::duration<double>(std::strtod(words[3], nullptr));
	while (std::chrono::steady_clock::now() < end &&
	       __atomic_load_n(&settings->turn, __ATOMIC_RELAXED) < settings->flows) {
		std::this_thread::sleep_for(std::chrono::milliseconds(20));
		if (__atomic_load_n(&settings->sent, __ATOMIC_RELAXED) == 0) // the wheel was not up yet
			start_turning(settings->frame);
	}
	std::printf("%llu\n", counters_of(words[1])[9] - before);
	return 0;
}
