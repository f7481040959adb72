// Tests what the poller process inherits, how its exit is described, and how its lock is detected.
#include "controller/supervision/poller_process.h"

#include "base/fd.h"
#include "base/files.h"
#include "controller/host/host.h"

#include <doctest/doctest.h>

#include <fcntl.h>
#include <sys/file.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <cstdlib>

using namespace neuwerk;
using namespace neuwerk::daemon;

namespace {

struct TemporaryFile {
	std::array<char, 32> path{"/tmp/nw-lock-XXXXXX"};
	Fd file{mkstemp(path.data())};

	~TemporaryFile()
	{
		unlink(path.data());
	}
};

// Waits for `command` to exit, and returns the description of its exit.
std::string end_of(PollerProcess &process, pid_t pid)
{
	siginfo_t ignored;
	REQUIRE(waitid(P_PID, static_cast<id_t>(pid), &ignored, WEXITED | WNOWAIT) == 0);
	const auto end = process.reap(pid);
	REQUIRE(end);
	return *end;
}

std::string end_of_shell(const char *script)
{
	PollerProcess process({"/bin/sh", "-c", script}, "/nowhere/lock", "/nowhere/sock");
	const auto pid = process.launch();
	REQUIRE(pid);
	return end_of(process, *pid);
}

} // namespace

TEST_CASE("the exit of the process is described as text")
{
	CHECK(end_of_shell("exit 77") == "exit code 77");
	CHECK(end_of_shell("kill -9 $$") == "signal 9");
}

TEST_CASE("a standby that has stopped itself is continued; one that failed or is late is not waited for")
{
	const auto end_after = [](const std::string &as_standby, int event) {
		PollerProcess process({"/bin/sh", "-c", "[ \"$0\" = --standby ] || exit 1; " + as_standby},
				      "/nowhere/lock", "/nowhere/sock");
		process.launch_standby();
		siginfo_t ignored;
		if (event != 0)
			REQUIRE(waitid(P_ALL, 0, &ignored, event | WNOWAIT) == 0);
		CHECK(process.is_standby_starting() == (event == 0));
		return end_of(process, process.launch().value());
	};
	CHECK(end_after("kill -STOP $$; exit 2", WSTOPPED) == "exit code 2");
	CHECK(end_after("exit 64", WEXITED) == "exit code 1");
	CHECK(end_after("exec sleep 600", 0) == "exit code 1");
}

TEST_CASE("the process inherits none of our descriptors and leads its own process group")
{
	const Fd inherited(open("/dev/null", O_RDONLY)); // no O_CLOEXEC, as some libraries do
	const int high = fcntl(inherited.get(), F_DUPFD, 77);
	CHECK(end_of_shell("test ! -e /proc/self/fd/77") == "exit code 0");
	close(high);
	CHECK(end_of_shell("test \"$(ps -o pgid= -p $$)\" -eq $$") == "exit code 0");
}

TEST_CASE("a process that runs is not reaped, and a signal reaches it")
{
	PollerProcess process({"/bin/cat", "/dev/zero"}, "/nowhere/lock", "/nowhere/sock");
	const Fd nothing(open("/dev/null", O_WRONLY | O_CLOEXEC));
	const Fd saved(fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 3));
	dup2(nothing.get(), STDOUT_FILENO);
	const auto pid = process.launch();
	dup2(saved.get(), STDOUT_FILENO);
	REQUIRE(pid);
	CHECK_FALSE(process.reap(*pid));
	process.signal(*pid, SIGTERM);
	CHECK(end_of(process, *pid) == "signal 15");
}

TEST_CASE("a program that does not exist is named")
{
	PollerProcess process({"/nowhere/neuwerk-dataplane"}, "/nowhere/lock", "/nowhere/sock");
	const auto pid = process.launch();
	REQUIRE_FALSE(pid);
	CHECK(pid.error().what == "start: /nowhere/neuwerk-dataplane: No such file or directory");
}

TEST_CASE("the lock shows whether a process is running")
{
	const TemporaryFile lock;
	PollerProcess process({"/bin/true"}, lock.path.data(), "/nowhere/sock");
	CHECK_FALSE(process.lock_is_held());
	REQUIRE(flock(lock.file.get(), LOCK_EX) == 0);
	CHECK(process.lock_is_held());
	CHECK_FALSE(process.holder()); // no listener

	PollerProcess absent({"/bin/true"}, "/nowhere/lock", "/nowhere/sock");
	CHECK_FALSE(absent.lock_is_held());
}

TEST_CASE("a second instance is refused with the pid of the first")
{
	const TemporaryFile lock;
	auto first = lock_instance(lock.path.data());
	REQUIRE(first);
	const auto second = lock_instance(lock.path.data());
	REQUIRE_FALSE(second);
	CHECK(second.error().kind == ErrorKind::conflict);
	CHECK(second.error().what == "another neuwerkd is already running: " + std::string(lock.path.data()) +
					     " is held by pid " + std::to_string(getpid()));
	first->reset();
	CHECK(lock_instance(lock.path.data()));
}
