// Polls the queues of the ports on a background thread.
#include "dataplane/poller/port_watch.h"

#include "base/log.h"
#include "base/text.h"
#include "dataplane/receive_queues.h"

#include <pthread.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstring>
#include <memory>
#include <thread>
#include <system_error>

namespace neuwerk::dataplane {

namespace {

constexpr auto period = std::chrono::seconds(1);

bool has_changed(const WatchedPort &port)
{
	if (__atomic_load_n(&port.entry->flags, __ATOMIC_RELAXED) != port.flags) {
		log::info(text("interface ", port.interface,
			       " has another mode now: ending, so that the next poller serves it"));
		return true;
	}
	if (port.flags & NW_PORT_GENERIC)
		return false;
	const std::uint32_t now = receive_queues(port.interface).count;
	if (now <= port.queue_count)
		return false;
	log::warning(text("interface ", port.interface, " receives on ", now, " queues now, ",
			  port.queue_count, " are served: ending, so that the next poller serves all"));
	return true;
}

void *watch(void *given)
{
	const std::unique_ptr<const std::vector<WatchedPort>> ports(
		static_cast<std::vector<WatchedPort> *>(given));
	do
		std::this_thread::sleep_for(period);
	while (std::ranges::none_of(*ports, has_changed));
	// An orderly stop sends the events that wait for their batch. raise() would run the handler on this
	// thread.
	kill(getpid(), SIGTERM);
	return nullptr;
}

} // namespace

// This avoids std::thread, because libpsx drops the privileges only of threads that our own calls create.
Result<> watch_ports(std::vector<WatchedPort> ports)
{
	auto watched = std::make_unique<std::vector<WatchedPort>>(std::move(ports));
	pthread_t thread;
	if (const int error = pthread_create(&thread, nullptr, watch, watched.get()); error != 0)
		return fail(ErrorKind::resource_exhausted, text("cannot start a thread to watch the ports: ",
								std::generic_category().message(error)));
	(void)watched.release(); // the thread owns it
	pthread_detach(thread);
	return {};
}

} // namespace neuwerk::dataplane
