// Implements the loop of a worker, and publishes the length of the workers' queues to XDP.
#include "dataplane/poller/workers.h"

#include "base/text.h"

#include <pthread.h>

#include <mutex>
#include <thread>

namespace neuwerk::dataplane {

namespace {

constexpr int empty_rounds_before_sleep = 4;

} // namespace

Workers::Workers(const LoopParts &parts, std::span<DataPorts> ports, std::span<Sleep> sleeps)
    : ports_(ports), sleeps_(sleeps), port_count_(parts.port_count), awake_count_(ports.size()), loop_(parts),
      slow_path_(*parts.maps.memory().slow_path), queues_{{parts.maps.frames_fd(), POLLIN, 0}}
{
	for (const DataPorts &each : ports)
		for (const int socket : each.sockets())
			queues_.push_back({socket, POLLIN, 0});
}

void Workers::run(const std::atomic<bool> &stop)
{
	nw_store(&slow_path_.sending_workers, 0u); // The last poller may have been killed.
	std::vector<std::jthread> others;
	for (std::size_t worker = 1; worker < ports_.size(); worker++) {
		others.emplace_back([this, worker, &stop] { work(worker, stop); });
		pthread_setname_np(others.back().native_handle(), text("nw-worker-", worker).c_str());
	}
	work(0, stop);
	for (const Sleep &each : sleeps_)
		each.wake();
}

void Workers::share(const std::function<void(FlowSharing &)> &task)
{
	const std::lock_guard turn(lock_);
	task(loop_.sharing());
	wake_first_if_due();
}

void Workers::work(std::size_t worker, const std::atomic<bool> &stop)
{
	for (int empty_rounds = 0; !stop;) {
		empty_rounds = run_round(worker) > 0 ? 0 : empty_rounds + 1;
		if (empty_rounds == empty_rounds_before_sleep && !stop) {
			sleep(worker);
			empty_rounds = 0;
		}
	}
}

// Returns the number of received packets. The clock is read under the lock, so it never goes back.
std::size_t Workers::run_round(std::size_t worker)
{
	DataPorts &ports = ports_[worker];
	std::size_t received = 0;
	std::array<Packet, DataPorts::burst> packets;
	for (std::uint8_t port = 0; port < port_count_; port++) {
		const std::size_t count = ports.receive(port, packets);
		if (count == 0)
			continue;
		received += count;
		{
			const std::lock_guard turn(lock_);
			loop_.serve(ports, port, std::span(packets).first(count));
			publish_progress(count);
			if (worker != 0)
				advance_for_first(ports);
		}
		send(ports, count);
	}
	if (worker != 0)
		return received;
	std::size_t copied = 0;
	{
		const std::lock_guard turn(lock_);
		first_due_ns_ = 0;
		copied = loop_.serve_background(ports);
		publish_progress(copied);
	}
	send(ports, copied);
	return received + copied;
}

void Workers::send(DataPorts &ports, std::size_t received)
{
	loop_.flush(ports);
	if (received > 0)
		std::atomic_ref(slow_path_.sending_workers)--;
}

// The first worker may be asleep, and a burst may have set an earlier timer.
void Workers::advance_for_first(DataPorts &ports)
{
	loop_.advance(ports, now_monotonic_ns());
	wake_first_if_due();
}

void Workers::wake_first_if_due()
{
	if (first_due_ns_ != 0 && loop_.next_due_ns() < first_due_ns_) {
		first_due_ns_ = 0;
		sleeps_[0].wake();
	}
}

void Workers::sleep(std::size_t worker)
{
	std::optional<std::uint64_t> time_ns;
	{
		const std::lock_guard turn(lock_);
		if (--awake_count_ == 0)
			write_off_lost_frames();
		if (worker == 0) {
			first_due_ns_ = loop_.next_due_ns();
			time_ns = first_due_ns_ - std::min(first_due_ns_, now_monotonic_ns());
		}
	}
	if (time_ns != 0u)
		sleeps_[worker].wait(time_ns);
	awake_count_++;
	if (worker == 0 && time_ns != 0u)
		loop_.after_sleep(sleeps_[0]);
}

void Workers::publish_progress(std::size_t received)
{
	const std::uint32_t length = nw_load(&slow_path_.enqueued_packets) - slow_path_.dequeued_packets;
	if (received > 0) {
		std::atomic_ref(slow_path_.sending_workers)++;
		nw_store(&slow_path_.dequeued_packets,
			 slow_path_.dequeued_packets + std::min<std::uint32_t>(received, length));
	}
	if (const auto ticks = static_cast<std::uint32_t>(now_monotonic_ns() >> NW_TICK_SHIFT);
	    ticks != slow_path_.polled_ticks)
		nw_store(&slow_path_.polled_ticks, ticks);
}

// XDP has also counted the frames that the kernel could not queue. A sleeping worker may be waiting for a
// core, so only its sockets tell whether its queues are empty.
void Workers::write_off_lost_frames()
{
	const std::uint32_t enqueued = nw_load(&slow_path_.enqueued_packets);
	if (enqueued != slow_path_.dequeued_packets && poll(queues_.data(), queues_.size(), 0) == 0 &&
	    awake_count_ == 0)
		nw_store(&slow_path_.dequeued_packets, enqueued);
}

} // namespace neuwerk::dataplane
