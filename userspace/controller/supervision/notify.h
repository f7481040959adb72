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

// Safe from every thread. It sends nothing if systemd did not start the process or the socket is gone.
class Notify {
public:
	// Removes the variables of sd_notify(3) and sd_watchdog_enabled(3) from the environment, so that the
	// poller does not inherit them. Call it before starting any thread.
	[[nodiscard]] static Notify from_environment();

	// `send` gets each datagram.
	explicit Notify(std::function<void(std::string_view)> send, std::optional<Duration> watchdog = {});

	// Sets the text that `systemctl status` shows. An unchanged text is not sent.
	void status(std::string_view text);
	// Lets `systemctl start` return, and starts the watchdog.
	void ready();
	void stopping();
	// Keeps systemd from killing this process within `time`, whatever the timeout of the stop is.
	void extend_timeout(Duration time);
	// Call it often. It sends at most one message in each third of the watchdog timeout.
	void alive(Instant now);

	// These use systemd's file descriptor store. The first returns the previous process's sockets, once.
	// The second replaces the stored sockets.
	[[nodiscard]] std::vector<Fd> take_sockets();
	void keep_sockets(const std::vector<int> &sockets);

private:
	using SendWith = std::function<void(std::string_view, const std::vector<int> &descriptors)>;
	Notify(const SendWith &send, std::optional<Duration> watchdog, std::vector<Fd> sockets);

	std::function<void(std::string_view)> send_;
	SendWith send_with_;
	std::vector<Fd> sockets_;
	std::optional<Duration> watchdog_; // the timeout after which systemd ends this process
	std::mutex mutex_;
	std::string status_;
	bool is_ready_ = false;
	Instant next_alive_{};
};

} // namespace neuwerk::daemon
