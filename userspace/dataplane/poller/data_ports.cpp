// Starts the data ports over DPDK's net_af_xdp. Only this file and data_port_io.cpp use DPDK.
//
// Traps of DPDK 22.11 and libxdp 1.3 that decide how this file looks:
//  1. No `xdp_prog=`: then libxdp adopts the program that is attached (named xsk_def_prog) instead of its
//  own.
//  2. No rte_eth_dev_close, ever: it detaches the program, or tries to.
//  3. `--no-huge` excludes `--in-memory`; without `--iova-mode=va` a pool lies in several pieces.
//  4. A queue stays busy for some 40 ms after the process that held it died.
//  5. Debian builds the driver without shared_umem, so each queue has a pool of its own.
//  6. It registers (buffers x size of a buffer) bytes from the first one on. Without huge pages no buffer
//     crosses a page, so only buffers of exactly a page lie that close; others would end outside.
//  7. `queue_count` is for queues that `ethtool` counts as combined; others take one device each.
//  8. An attempt to bind that failed leaves its socket open, and its device with a fill ring that goes
//     on where it was, so that frames would share a buffer. The next attempt takes a new device.
//  9. Buffers begin at a page boundary, but the registered length counts from the pool's unaligned start. The
//     last buffer therefore ends outside, and the kernel silently skips a long frame that is sent from it.
#include "dataplane/poller/data_ports.h"

#include "abi/config.h"
#include "abi/frame_ring.h"
#include "base/accounts/accounts.h"
#include "base/log.h"
#include "base/text.h"
#include "dataplane/poller/held_frames.h"
#include "dataplane/poller/port_watch.h"
#include "dataplane/poller/scheduling.h"
#include "dataplane/poller/short_sleeps.h"
#include "dataplane/receive_queues.h"
#include "path/packet.h"

#include <linux/if_xdp.h>
#include <rte_bus_vdev.h>
#include <rte_eal.h>
#include <rte_errno.h>
#include <rte_ethdev.h>
#include <rte_log.h>
#include <rte_mbuf.h>
#include <sched.h>
#include <sys/socket.h>
#include <unistd.h>
#include <xdp/libxdp.h>

#include <algorithm>
#include <charconv>
#include <cstdarg>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <thread>

namespace neuwerk::dataplane {

// Consecutive queues of one interface, as DPDK takes them.
struct DataPorts::Device {
	std::uint8_t port;
	std::string interface;
	std::uint32_t first_queue;
	std::uint16_t queue_count;
	bool may_use_zero_copy;
	std::uint32_t worker_count = 1; // Queue i belongs to worker i % worker_count.
};

namespace {

using Device = DataPorts::Device;

constexpr std::uint16_t ring_entries = 2048;
constexpr std::size_t buffer_bytes = 4096;
static_assert(buffer_bytes >= DataPorts::socket_frame_bytes + XDP_PACKET_HEADROOM + RTE_PKTMBUF_HEADROOM +
				      sizeof(rte_mbuf) + RTE_MEMPOOL_ALIGN,
	      "the largest frame of an AF_XDP socket fits");
static_assert(poller_device_limit == RTE_MAX_ETHPORTS);
// For frames that wait for a neighbour or a first fragment, for bursts, and for the fragments of one frame.
// The pool's cache returns the buffer that was freed last, which is still in the CPU's cache.
constexpr unsigned cached_jumbo_buffers = 32,
		   jumbo_buffers = HeldFrames::limit + 320 + 2 * cached_jumbo_buffers,
		   worker_jumbo_buffers = 2 * DataPorts::burst;
constexpr std::uint16_t jumbo_buffer_bytes = RTE_PKTMBUF_HEADROOM + NW_ETHERNET_BYTES + NW_MTU_MAX_BYTES;
// A queue's fill ring is always full; the rest are frames in our hands. A worker's first queue also sends.
constexpr unsigned cached_buffers = 256;
constexpr unsigned queue_buffers = ring_entries + 1536, send_buffers = ring_entries;
// Buffers, rings and the library's own needs. Only without huge pages.
constexpr std::size_t base_memory_mib = 62, worker_memory_mib = 2;
constexpr std::size_t queue_memory_mib = queue_buffers * buffer_bytes >> 20;
constexpr std::size_t send_memory_mib = send_buffers * buffer_bytes >> 20;
// The kernel frees the queue of a process that died some 40 ms later (EBUSY until then).
constexpr auto bind_patience = std::chrono::seconds(3);
constexpr auto bind_pause = std::chrono::milliseconds(20);

struct Plan {
	std::vector<Device> devices;
	std::uint32_t worker_count;
};

// In pages of 2 MiB, as the kernel counts them: "free" ones, or all ("nr").
std::uint64_t huge_page_mib(std::string_view kind)
{
	std::ifstream file(text("/sys/kernel/mm/hugepages/hugepages-2048kB/", kind, "_hugepages"));
	std::uint64_t pages = 0;
	file >> pages;
	return 2 * pages;
}

// "(0,1,5)": where this process may run.
std::string allowed_cores()
{
	cpu_set_t allowed;
	CPU_ZERO(&allowed);
	sched_getaffinity(0, sizeof(allowed), &allowed);
	std::string list;
	for (int core = 0; core < CPU_SETSIZE; core++)
		if (CPU_ISSET(core, &allowed))
			list += text(list.empty() ? "(" : ",", core);
	return list + ")";
}

Result<Plan> plan_devices(std::span<const std::string> interfaces, std::span<const std::uint8_t> flags,
			  int core)
{
	std::uint32_t worker_count = DataPorts::most_workers(core);
	std::vector<Device> devices;
	for (std::size_t port = 0; port < interfaces.size(); port++) {
		if (interfaces[port].empty() || flags[port] & NW_PORT_GENERIC)
			continue;
		const ReceiveQueues queues = receive_queues(interfaces[port]);
		if (queues.count > NW_QUEUE_LIMIT)
			return fail(ErrorKind::invalid_argument,
				    text("interface ", interfaces[port], ": receives on ", queues.count,
					 " queues, ", +NW_QUEUE_LIMIT, " are served: fewer by `ethtool -L`"));
		worker_count = std::clamp(std::min(queues.count, queues.transmit_count), 1u, worker_count);
		const std::uint32_t step = queues.is_combined ? queues.count : 1;
		for (std::uint32_t first = 0; first < queues.count; first += step)
			devices.push_back({static_cast<std::uint8_t>(port), interfaces[port], first,
					   static_cast<std::uint16_t>(step),
					   (flags[port] & NW_PORT_ZERO_COPY) != 0});
	}
	if (devices.size() > RTE_MAX_ETHPORTS)
		return fail(ErrorKind::invalid_argument,
			    text("the ports receive on ", devices.size(), " queues in all, DPDK takes ",
				 RTE_MAX_ETHPORTS, " that are not combined: fewer by `ethtool -L … rx`"));
	for (Device &device : devices)
		device.worker_count = worker_count;
	return Plan{std::move(devices), worker_count};
}

std::size_t memory_mib(const Plan &plan)
{
	std::size_t mib = base_memory_mib + plan.worker_count * worker_memory_mib;
	for (const Device &device : plan.devices)
		mib += device.queue_count * queue_memory_mib +
		       (device.first_queue == 0 ? device.worker_count * send_memory_mib : 0);
	return mib;
}

// The first worker, on its core or wherever the process may run; DPDK's number of it is 0 either way.
std::vector<std::string> library_arguments(const Plan &plan, int core)
{
	const std::size_t mib = memory_mib(plan);
	std::vector<std::string> arguments = {"neuwerk-dataplane", "--no-pci", "--iova-mode=va",
					      "--no-telemetry",    "-m",       text(mib),
					      "--log-level=*:info"};
	if (huge_page_mib("free") >= mib)
		arguments.push_back("--in-memory");
	else
		for (const char *each : {"--no-huge", "--no-shconf"})
			arguments.push_back(each);
	arguments.push_back("--file-prefix=neuwerk");
	arguments.push_back("--lcores=0@" + (core >= 0 ? text(core) : allowed_cores()));
	return arguments;
}

// The library's lines go to the log at level debug, one by one.
ssize_t write_log(void *, const char *bytes, size_t count)
{
	std::string_view line(bytes, count);
	while (!line.empty() && line.back() == '\n')
		line.remove_suffix(1);
	if (!line.empty())
		log::debug(line);
	return static_cast<ssize_t>(count);
}

int write_libxdp_log(libxdp_print_level, const char *format, va_list arguments)
{
	char line[512];
	const int bytes = vsnprintf(line, sizeof(line), format, arguments);
	if (bytes > 0)
		write_log(nullptr, line, std::min<size_t>(static_cast<size_t>(bytes), sizeof(line) - 1));
	return bytes;
}

void redirect_library_logs()
{
	libxdp_set_print(write_libxdp_log);
	cookie_io_functions_t functions{};
	functions.write = write_log;
	FILE *stream = fopencookie(nullptr, "w", functions);
	if (!stream)
		return;
	setvbuf(stream, nullptr, _IOLBF, 4096);
	rte_openlog_stream(stream);
}

Result<> start_library(const Plan &plan, int core, const std::string &run)
{
	redirect_library_logs();
	setenv("RUNTIME_DIRECTORY", run.c_str(), 1); // where DPDK makes its own directory
	std::vector<std::string> arguments = library_arguments(plan, core);
	std::vector<char *> pointers;
	for (std::string &argument : arguments)
		pointers.push_back(argument.data());
	const ShortSleeps short_sleeps;
	const ActingAs owner(owner_of_directory(run));
	if (rte_eal_init(static_cast<int>(pointers.size()), pointers.data()) < 0)
		return fail(ErrorKind::unavailable, text("cannot start DPDK: ", rte_strerror(rte_errno),
							 ": --log-level debug shows its own words"));
	return {};
}

// Takes the buffer with the highest address out of the pool for good (trap 9).
bool withhold_last_buffer(rte_mempool *pool)
{
	std::vector<void *> buffers(pool->size);
	if (rte_mempool_generic_get(pool, buffers.data(), pool->size, nullptr) != 0)
		return false;
	std::ranges::sort(buffers);
	rte_mempool_generic_put(pool, buffers.data(), pool->size - 1, nullptr);
	return true;
}

// Buffers of exactly buffer_bytes each, which the usual function would spread over memory channels.
rte_mempool *create_pool(const std::string &name, unsigned buffers)
{
	constexpr unsigned element_bytes = buffer_bytes - RTE_MEMPOOL_ALIGN;
	rte_mempool *pool = rte_mempool_create_empty(name.c_str(), buffers, element_bytes, cached_buffers,
						     sizeof(rte_pktmbuf_pool_private), SOCKET_ID_ANY,
						     RTE_MEMPOOL_F_NO_SPREAD);
	if (!pool)
		return nullptr;
	rte_pktmbuf_pool_private layout{};
	layout.mbuf_data_room_size = element_bytes - sizeof(rte_mbuf);
	rte_pktmbuf_pool_init(pool, &layout);
	if (rte_mempool_populate_default(pool) < 0) {
		rte_mempool_free(pool);
		return nullptr;
	}
	rte_mempool_obj_iter(pool, rte_pktmbuf_init, nullptr);
	if (withhold_last_buffer(pool))
		return pool;
	rte_mempool_free(pool);
	return nullptr;
}

Result<rte_mempool *> queue_pool(const Device &device, std::uint32_t queue)
{
	const std::string &interface = device.interface;
	const std::string name = text(interface, ' ', queue);
	rte_mempool *pool = rte_mempool_lookup(name.c_str());
	if (!pool)
		pool = create_pool(name, queue_buffers + (queue < device.worker_count ? send_buffers : 0));
	if (!pool)
		return fail(ErrorKind::resource_exhausted,
			    text("interface ", interface, ": no memory for the packet buffers of queue ",
				 queue, ": ", rte_strerror(rte_errno)));
	// The driver registers the first piece of memory as if it were the whole pool.
	if (pool->nb_mem_chunks != 1)
		return fail(ErrorKind::resource_exhausted,
			    text("interface ", interface, ": packet buffers lie in ", pool->nb_mem_chunks,
				 " pieces of memory, must be one: more free memory helps"));
	return pool;
}

// Returns null if there is no memory for it.
rte_mempool *jumbo_pool(const Plan &plan)
{
	if (rte_mempool *pool = rte_mempool_lookup("jumbo"))
		return pool;
	return rte_pktmbuf_pool_create("jumbo", jumbo_buffers + plan.worker_count * worker_jumbo_buffers,
				       cached_jumbo_buffers, 0, jumbo_buffer_bytes, SOCKET_ID_ANY);
}

// Creates the pools while another poller still serves the ports. A failure is reported when the pool is
// needed.
void prepare_pools(const Plan &plan)
{
	(void)jumbo_pool(plan);
	for (const Device &device : plan.devices)
		for (std::uint32_t index = 0; index < device.queue_count; index++)
			(void)queue_pool(device, device.first_queue + index);
}

Result<> start_in_turn(const Plan &plan, int core, const std::string &run,
		       const std::function<Result<>()> &await_turn)
{
	const auto start = [&] { return start_library(plan, core, run); };
	const std::size_t mib = memory_mib(plan);
	if (huge_page_mib("free") < mib && huge_page_mib("nr") >= mib) // the other poller may have them
		return await_turn().and_then(start);
	return start().transform([&] { prepare_pools(plan); }).and_then(await_turn);
}

// The driver does not give its sockets away.
std::vector<int> find_sockets()
{
	std::vector<int> found;
	for (const auto &entry : std::filesystem::directory_iterator("/proc/self/fd")) {
		const std::string name = entry.path().filename().string();
		int fd = -1, domain = 0;
		std::from_chars(name.data(), name.data() + name.size(), fd);
		socklen_t bytes = sizeof(domain);
		if (getsockopt(fd, SOL_SOCKET, SO_DOMAIN, &domain, &bytes) == 0 && domain == AF_XDP)
			found.push_back(fd);
	}
	return found;
}

// Where zero copy is allowed, the kernel uses it if the driver can.
bool is_zero_copy(int socket)
{
	xdp_options options{};
	socklen_t bytes = sizeof(options);
	return getsockopt(socket, SOL_XDP, XDP_OPTIONS, &options, &bytes) == 0 &&
	       (options.flags & XDP_OPTIONS_ZEROCOPY) != 0;
}

void close_all_but(std::span<const int> ours)
{
	for (const int each : find_sockets())
		if (std::ranges::find(ours, each) == ours.end())
			close(each);
}

// DPDK's number of a new device for these queues.
Result<std::uint16_t> add_device(const Device &device)
{
	const std::string name = text("net_af_xdp", rte_eth_dev_count_avail()); // none is ever removed
	// With zero copy, some drivers allocate and copy each packet that XDP redirects to another port.
	// Without it, busy polling only costs a system call for each look at an empty queue.
	const std::string arguments = text("iface=", device.interface, ",start_queue=", device.first_queue,
					   ",queue_count=", device.queue_count,
					   device.may_use_zero_copy ? "" : ",force_copy=1,busy_budget=0");
	const rte_eth_conf configuration{};
	std::uint16_t id = 0;
	if (rte_vdev_init(name.c_str(), arguments.c_str()) == 0 &&
	    rte_eth_dev_get_port_by_name(name.c_str(), &id) == 0 &&
	    rte_eth_dev_configure(id, device.queue_count, device.queue_count, &configuration) == 0)
		return id;
	return fail(ErrorKind::unavailable, text("interface ", device.interface,
						 ": DPDK did not take it: --log-level debug shows why"));
}

// False: the queue is busy. `sockets` are those of the queues before, and gain this one's.
Result<bool> bind_queue(const Device &device, std::uint16_t id, std::uint16_t index,
			std::vector<int> &sockets)
{
	const auto pool = queue_pool(device, device.first_queue + index);
	if (!pool)
		return std::unexpected(pool.error());
	if (rte_eth_rx_queue_setup(id, index, ring_entries, SOCKET_ID_ANY, nullptr, *pool) == 0 &&
	    rte_eth_tx_queue_setup(id, index, ring_entries, SOCKET_ID_ANY, nullptr) == 0) {
		for (const int each : find_sockets())
			if (std::ranges::find(sockets, each) == sockets.end())
				sockets.push_back(each);
		return true;
	}
	close_all_but(sockets);
	rte_mempool_free(*pool);
	return false;
}

} // namespace

std::uint32_t DataPorts::most_workers(int core)
{
	return core >= 0 ? 1
			 : static_cast<std::uint32_t>(
				   std::min<std::size_t>(usable_core_count(), NW_WORKER_LIMIT));
}

Result<std::vector<DataPorts>> DataPorts::start(std::span<const std::string> interfaces,
						const nw_config &config, int core, const std::string &run,
						const std::function<Result<>()> &await_turn)
{
	std::vector<std::uint8_t> flags;
	for (std::size_t i = 0; i < interfaces.size(); i++)
		flags.push_back(config.port[i].flags);
	const auto plan = plan_devices(interfaces, flags, core);
	if (!plan)
		return std::unexpected(plan.error());
	const auto started =
		await_turn ? start_in_turn(*plan, core, run, await_turn) : start_library(*plan, core, run);
	if (!started)
		return std::unexpected(started.error());
	if (!jumbo_pool(*plan))
		return fail(ErrorKind::resource_exhausted,
			    text("no memory for packet buffers: ", rte_strerror(rte_errno)));
	std::vector<DataPorts> workers(plan->worker_count);
	for (DataPorts &worker : workers) {
		worker.ports_.resize(interfaces.size());
		worker.jumbo_pool_ = jumbo_pool(*plan);
	}
	std::vector<int> sockets;
	for (const Device &device : plan->devices)
		if (auto served = serve(device, workers, sockets); !served)
			return std::unexpected(served.error());
	log::info(text(sockets.size(), " AF_XDP sockets, ", std::ranges::count_if(sockets, is_zero_copy),
		       " of them with zero copy; workers: ", workers.size()));
	std::vector<WatchedPort> watched;
	for (std::size_t i = 0; i < interfaces.size(); i++) {
		if (interfaces[i].empty() && !(flags[i] & NW_PORT_LAYER3))
			continue;
		std::size_t queue_count = 0;
		for (DataPorts &worker : workers) {
			auto socket = PacketSocket::open(config.port[i]);
			if (!socket)
				return std::unexpected(socket.error());
			worker.ports_[i].socket = std::move(*socket);
			queue_count += worker.ports_[i].queues.size();
		}
		watched.push_back(
			{interfaces[i], static_cast<std::uint32_t>(queue_count), flags[i], &config.port[i]});
	}
	if (auto watching = watch_ports(std::move(watched)); !watching)
		return std::unexpected(watching.error());
	return workers;
}

Result<> DataPorts::serve(Device device, std::span<DataPorts> workers, std::vector<int> &sockets)
{
	const auto give_up = std::chrono::steady_clock::now() + bind_patience;
	for (auto pause = bind_pause;; pause *= 2) {
		const auto id = add_device(device);
		if (!id)
			return std::unexpected(id.error());
		std::uint16_t bound = 0;
		for (; bound < device.queue_count; bound++) {
			const auto outcome = bind_queue(device, *id, bound, sockets);
			if (!outcome)
				return std::unexpected(outcome.error());
			if (!*outcome)
				break;
			DataPorts &worker = workers[(device.first_queue + bound) % workers.size()];
			worker.ports_[device.port].queues.push_back({*id, bound});
			worker.sockets_.push_back(sockets.back());
		}
		if (bound > 0 && rte_eth_dev_start(*id) != 0)
			return fail(ErrorKind::unavailable,
				    text("interface ", device.interface, ": DPDK cannot start it"));
		device.first_queue += bound;
		device.queue_count = static_cast<std::uint16_t>(device.queue_count - bound);
		if (device.queue_count == 0)
			return {};
		if (std::chrono::steady_clock::now() > give_up)
			return fail(
				ErrorKind::unavailable,
				text("interface ", device.interface,
				     ": cannot bind an AF_XDP socket to queue ", device.first_queue,
				     ": does another process hold the queue, or is neuwerkd's XDP program "
				     "not attached?"));
		std::this_thread::sleep_for(pause);
	}
}

std::span<const int> DataPorts::sockets() const
{
	return sockets_;
}

std::uint64_t ring_drops(std::span<const int> sockets)
{
	std::uint64_t drops = 0;
	for (const int fd : sockets) {
		xdp_statistics statistics{};
		socklen_t bytes = sizeof(statistics);
		if (getsockopt(fd, SOL_XDP, XDP_STATISTICS, &statistics, &bytes) == 0)
			drops += statistics.rx_dropped + statistics.rx_ring_full;
	}
	return drops;
}

} // namespace neuwerk::dataplane
