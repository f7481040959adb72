// Discards the notifications themselves, because each task reads the current state. A lost one does no harm.
#include "controller/host/host_watch.h"

#include "base/helper/helper.h"

namespace neuwerk::daemon {

Result<> HostWatch::start(EventLoop &loop, std::uint32_t groups, Duration pause, std::function<void()> task,
			  int protocol)
{
	if (loop_)
		return {};
	// Only the helper may subscribe to the changes of the firewall.
	const bool is_delegated = protocol == NETLINK_NETFILTER && helper::is_connected();
	return netlink::Socket::open(protocol, is_delegated ? 0 : groups)
		.transform([&](netlink::Socket socket) {
			if (is_delegated)
				(void)helper::call(helper::WatchFirewall{Fd(dup(socket.fd()))});
			loop_ = &loop;
			socket_ = std::move(socket);
			pause_ = pause;
			task_ = std::move(task);
			loop.on_readable(socket_.fd(), [this] {
				constexpr int datagram_limit_count =
					4096; // The socket stays readable if more are queued.
				socket_.drain(datagram_limit_count);
				is_due_ = true;
				run();
			});
		});
}

void HostWatch::run()
{
	if (is_pausing_ || !std::exchange(is_due_, false))
		return;
	const Instant begin = std::chrono::steady_clock::now();
	task_();
	constexpr int pause_per_work = 9;
	constexpr auto pause_limit = std::chrono::seconds(1);
	const Duration work = std::chrono::steady_clock::now() - begin;
	is_pausing_ = pause_ != Duration::zero();
	if (is_pausing_)
		loop_->after(std::max(pause_, std::min<Duration>(pause_per_work * work, pause_limit)),
			     [this] {
				     is_pausing_ = false;
				     run();
			     });
}

} // namespace neuwerk::daemon
