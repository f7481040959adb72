// Tests the diagnosis of an unresponsive socket: neuwerkd is running, starting, killed or was never started.
#include "client/silent_socket.h"

#include "base/temporary_directory.h"
#include "test_world.h"

#include <doctest/doctest.h>

#include <filesystem>

using namespace neuwerk;
using namespace neuwerk::cli;

namespace {

struct Host {
	const TemporaryDirectory directory;
	const std::string socket = directory / "neuwerkd.sock";
	SystemFiles files;

	void process(const std::string &pid, const std::string &name) const
	{
		std::filesystem::create_directories(directory / pid);
		write_file(directory / pid + "/comm", name + '\n');
	}
	std::string why(bool is_there)
	{
		const Error error = why_silent(files, socket, is_there, directory.path());
		CHECK(error.kind == ErrorKind::unavailable);
		return error.what;
	}
};

} // namespace

TEST_CASE("the error for a missing socket says whether neuwerkd runs, and ignores a reused pid")
{
	Host host;
	CHECK(host.why(false) == "neuwerkd is not running: there is no socket " + host.socket);
	CHECK(host.why(true) == "neuwerkd does not answer on " + host.socket + ": is it running?");

	write_file(host.directory / "neuwerkd.lock", "77");
	const std::string killed =
		"neuwerkd is not running: the socket " + host.socket + " was left by a killed process";
	CHECK(host.why(true) == killed);
	host.process("77", "bash");
	CHECK(host.why(true) == killed);
	CHECK(host.why(false) == "neuwerkd is not running: there is no socket " + host.socket);

	host.process("77", "neuwerkd");
	for (const bool is_there : {true, false})
		CHECK(host.why(is_there) == "neuwerkd runs (pid 77) and does not answer on " + host.socket +
						    ": it is starting or shutting down");
}

TEST_CASE("a lock file without a pid is ignored")
{
	Host host;
	std::filesystem::create_directories(host.directory / "comm");
	for (const char *content : {"", "\n", "../77", "unknown"}) {
		write_file(host.directory / "neuwerkd.lock", content);
		CHECK(host.why(false) == "neuwerkd is not running: there is no socket " + host.socket);
	}
}
