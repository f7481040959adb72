// Tests the content, timing and destination of the notifications to systemd.
#include "controller/supervision/notify.h"

#include "base/temporary_directory.h"

#include <doctest/doctest.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <array>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <string>
#include <vector>

using namespace neuwerk;
using namespace neuwerk::daemon;
using namespace std::chrono_literals;

namespace {

using Sent = std::vector<std::string>;

struct RecordedNotify {
	Sent sent;
	Notify notify;

	explicit RecordedNotify(std::optional<Duration> watchdog = {})
	    : notify([this](std::string_view datagram) { sent.emplace_back(datagram); }, watchdog)
	{
	}
};

// Replaces systemd's datagram socket.
class Receiver {
public:
	explicit Receiver(const std::string &path) : socket_(socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0))
	{
		sockaddr_un address{};
		address.sun_family = AF_UNIX;
		REQUIRE(path.size() < sizeof(address.sun_path));
		std::memcpy(address.sun_path, path.c_str(), path.size() + 1);
		REQUIRE(bind(socket_.get(), reinterpret_cast<const sockaddr *>(&address), sizeof(address)) ==
			0);
	}

	// Returns the datagrams that have arrived since the last call.
	Sent take()
	{
		Sent received;
		std::array<char, 64> datagram{};
		ssize_t bytes = 0;
		while ((bytes = recv(socket_.get(), datagram.data(), datagram.size(), MSG_DONTWAIT)) >= 0)
			received.emplace_back(datagram.data(), static_cast<std::size_t>(bytes));
		return received;
	}

private:
	Fd socket_;
};

} // namespace

// NOLINTBEGIN(concurrency-mt-unsafe): no other thread reads the environment
TEST_CASE("systemd is notified once of readiness, and of each new status")
{
	RecordedNotify told;
	told.notify.status("waiting for interface outside");
	told.notify.status("waiting for interface outside");
	told.notify.ready();
	told.notify.ready();
	told.notify.status("one line\nREADY=0");
	CHECK(told.sent ==
	      Sent{"STATUS=waiting for interface outside", "READY=1", "STATUS=one line READY=0"});
}

TEST_CASE("the watchdog is fed three times within its period, and not without one")
{
	RecordedNotify fed(30s), unfed;
	ManualClock clock;
	for (int i = 0; i < 300; i++, clock.advance(100ms)) {
		fed.notify.alive(clock.now());
		unfed.notify.alive(clock.now());
	}
	CHECK(fed.sent == Sent{"WATCHDOG=1", "WATCHDOG=1", "WATCHDOG=1"});
	CHECK(unfed.sent.empty());
}

TEST_CASE("notifications go to the socket in the environment, and no child inherits the variables")
{
	const TemporaryDirectory place;
	const std::string path = place / "notify";
	Receiver systemd(path);
	setenv("NOTIFY_SOCKET", path.c_str(), 1);
	setenv("WATCHDOG_USEC", "3000000", 1);
	setenv("WATCHDOG_PID", "1", 1); // another process

	Notify notify = Notify::from_environment();
	notify.alive(Instant(1h));
	notify.ready();

	CHECK(systemd.take() == Sent{"READY=1"});
	for (const char *name : {"NOTIFY_SOCKET", "WATCHDOG_USEC", "WATCHDOG_PID"})
		CHECK(std::getenv(name) == nullptr);
}

TEST_CASE("nothing is sent without systemd, and a missing socket is harmless")
{
	const TemporaryDirectory place;
	const std::string path = place / "notify";
	setenv("NOTIFY_SOCKET", path.c_str(), 1);
	Notify notify = Notify::from_environment();
	notify.status("lost");
	Receiver systemd(path);
	notify.ready();
	CHECK(systemd.take() == Sent{"READY=1"});

	Notify::from_environment().ready(); // the first call has removed the variable
	CHECK(systemd.take().empty());

	// An address of another kind is not taken for a relative path.
	const std::filesystem::path before = std::filesystem::current_path();
	Receiver namesake(place / "vsock:2:1234");
	std::filesystem::current_path(place / ".");
	setenv("NOTIFY_SOCKET", "vsock:2:1234", 1);
	Notify::from_environment().ready();
	std::filesystem::current_path(before);
	CHECK(namesake.take().empty());
}
// NOLINTEND(concurrency-mt-unsafe)
