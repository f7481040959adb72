// Starts and stops all real components in one process, without data ports.
#include "daemon/daemon_fixture.h"

#include "base/temporary_directory.h"
#include "base/text.h"

#include <doctest/doctest.h>

#include <csignal>
#include <filesystem>
#include <fstream>

using namespace neuwerk;
using namespace neuwerk::daemon;

namespace {

// Sends SIGTERM as soon as the daemon is ready. Returns its messages to systemd.
std::string run_until_ready(const TemporaryDirectory &directory)
{
	const Endpoint any_port{ipv4_loopback, 0};
	Config config;
	config.paths = {directory / ".", directory / ".", directory / "socket", directory / "bpffs"};
	config.http.bind = config.metrics.bind = any_port;
	config.http.tls_directory = directory / "tls";
	config.free_space_min_mib = 1;
	config.dataplane.snat_mode = NW_SNAT_NONE; // as the parser sets it for a node without ports
	std::string messages;
	const auto on_notify = [&](std::string_view message) {
		messages += text(message, '\n');
		if (message == "READY=1")
			CHECK(std::raise(SIGTERM) == 0);
	};
	DaemonFixture fixture{config, on_notify};
	CHECK(fixture.daemon.run());
	CHECK_FALSE(std::filesystem::exists(config.paths.socket));
	return messages;
}

} // namespace

TEST_CASE("the daemon starts and stops in order, also when its store is corrupt")
{
	const TemporaryDirectory directory;
	const std::string healthy = run_until_ready(directory);
	CHECK_MESSAGE(healthy.ends_with("STATUS=serving\nREADY=1\nSTOPPING=1\n"), healthy);
	for (const char *name :
	     {"store/state.db", "store/state.db-wal", "store/raft.db", "store/raft.db-wal"})
		std::ofstream(directory / name) << std::string(8192, 'x');
	const std::string corrupt = run_until_ready(directory);
	CHECK_MESSAGE(corrupt.ends_with("damaged; the last policy is active\nREADY=1\nSTOPPING=1\n"),
		      corrupt);
}
