// Reports the state of this process to systemd, and uses its file descriptor store.
#pragma once

#include "base/clock.h"
#include "base/fd.h"

#include <chrono>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::daemon {

// Safe from every thread. A process that systemd did not start, or whose socket is gone, tells nobody.
class Notify {
public:
	// Takes the variables of sd_notify(3) and sd_watchdog_enabled(3) out of the environment: they are not
	// for the poller. While there is one thread.
	[[nodiscard]] static Notify from_environment();

	// `send` gets each datagram.
	explicit Notify(std::function<void(std::string_view)> send, std::optional<Duration> watchdog = {});

	// What `systemctl status` shows. The same text again is not sent.
	void status(std::string_view text);
	// `systemctl start` returns, and the watchdog begins to count.
	void ready();
	void stopping();
	// Call it often: at most every third of the watchdog's time goes out.
	void alive(Instant now);

	// systemd's file descriptor store: what the process before had it keep, once, and what it keeps from
	// now on.
	[[nodiscard]] std::vector<Fd> take_sockets();
	void keep_sockets(const std::vector<int> &sockets);

private:
	using SendWith = std::function<void(std::string_view, const std::vector<int> &descriptors)>;
	Notify(const SendWith &send, std::optional<Duration> watchdog, std::vector<Fd> sockets);

	std::function<void(std::string_view)> send_;
	SendWith send_with_;
	std::vector<Fd> sockets_;
	std::optional<Duration> watchdog_; // after so long a silence systemd ends this process
	std::mutex mutex_;
	std::string status_;
	bool is_ready_ = false;
	Instant next_alive_{};
};

} // namespace neuwerk::daemon
