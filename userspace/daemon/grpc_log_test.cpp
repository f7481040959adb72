// Tests that the messages of the gRPC library reach our log.
#include "base/fd.h"
#include "base/files.h"
#include "base/log.h"
#include "base/temporary_directory.h"

#include <doctest/doctest.h>
#include <grpc/support/log.h>

#include <fcntl.h>
#include <unistd.h>

using namespace neuwerk;

namespace {

std::string logged(log::Level level)
{
	const TemporaryDirectory directory;
	const Fd before(dup(STDERR_FILENO));
	dup2(Fd(open((directory / "log").c_str(), O_CREAT | O_WRONLY | O_CLOEXEC, 0600)).get(),
	     STDERR_FILENO);
	log::open("neuwerkd", level);
	gpr_set_log_verbosity(GPR_LOG_SEVERITY_ERROR); // what the library's first use sets
	gpr_log(GPR_ERROR, "Handshake failed with fatal error %s", "SSL_ERROR_SSL");
	gpr_log(GPR_ERROR, "assertion failed: %s", "count > 0");
	dup2(before.get(), STDERR_FILENO);
	log::open("daemon_test", log::Level::info);
	return SystemFiles().read(directory / "log").value_or("");
}

} // namespace

TEST_CASE("the gRPC library writes to our log, and its fatal messages are errors")
{
	const std::string ended = "neuwerkd: error: gRPC: assertion failed: count > 0\n";
	CHECK(logged(log::Level::info) == ended);
	CHECK(logged(log::Level::debug) ==
	      "neuwerkd: debug: gRPC: Handshake failed with fatal error SSL_ERROR_SSL\n" + ended);
}
