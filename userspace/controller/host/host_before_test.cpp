// Tests which host settings an uninstall restores.
#include "controller/host/host_before.h"

#include "controller/policy/fake_test_parts.h"
#include "controller/host/host.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::daemon;

namespace {

const std::string forward = "/proc/sys/net/ipv4/ip_forward";
const std::string range = "/proc/sys/net/ipv4/ip_local_port_range";

// A host with a router's settings and a state directory.
struct Host {
	FakeFiles files;
	Host()
	{
		files.content[forward] = "1\n";
		files.content[range] = "32768\t60999\n";
	}
	HostBefore before(bool is_late = false)
	{
		return {files, "/state", is_late,
			[this](const std::string &path, const std::string &content) {
				files.content[path] = content + '\n';
				return Result<>{};
			}};
	}
};

} // namespace

TEST_CASE("the first recorded value is kept across restarts and external changes")
{
	Host host;
	REQUIRE(host.before().change(forward, "0"));
	REQUIRE(host.before().change(range, "28672 32767"));
	CHECK(host.files.content[forward] == "0\n");
	host.files.content[range] = "1024\t65535\n";
	REQUIRE(host.before().change(range, "28672 32767"));

	CHECK(host.before().restore().value());
	CHECK(host.files.content[forward] == "1\n");
	CHECK(host.files.content[range] == "32768 60999\n");
	CHECK_FALSE(host.before().restore().value());
}

TEST_CASE("uninstall leaves forwarding off if it was off originally, even if it was enabled meanwhile")
{
	Host host;
	host.files.content[forward] = "0\n";
	REQUIRE(host.before().change(forward, "0"));
	host.files.content[forward] = "1\n";
	REQUIRE(host.before().change(forward, "0"));
	REQUIRE(host.before().restore());
	CHECK(host.files.content[forward] == "0\n");
}

TEST_CASE("a value that an earlier version may have set is not recorded as the original")
{
	Host host;
	host.files.content[forward] = "0\n";
	REQUIRE(host.before(true).change(forward, "0"));
	host.files.content[forward] = "1\n"; // the next boot, by sysctl.d
	REQUIRE(host.before(true).change(forward, "0"));
	REQUIRE(host.before(true).restore());
	CHECK(host.files.content[forward] == "1\n");
}

TEST_CASE("a crash between recording and changing a setting loses nothing")
{
	Host host;
	HostBefore killed(host.files, "/state", false, [](const std::string &, const std::string &) {
		return Result<>(fail(ErrorKind::internal, "killed"));
	});
	CHECK_FALSE(killed.change(forward, "0"));
	REQUIRE(host.before().change(forward, "0"));
	REQUIRE(host.before().restore());
	CHECK(host.files.content[forward] == "1\n");
}

TEST_CASE("a full disk does not prevent disabling forwarding")
{
	Host host;
	host.files.disk_is_full = true;
	REQUIRE(host.before().change(forward, "0"));
	CHECK(host.files.content[forward] == "0\n");
}

TEST_CASE("a port answers ARP only for its own addresses, also when recreated, until it is restored")
{
	Host host;
	const std::string folder = "/proc/sys/net/ipv4/conf/", ignore = "/arp_ignore";
	const auto make = [&](const std::string &interface) {
		for (const char *name : {"/arp_ignore", "/arp_announce", "/arp_notify"})
			host.files.content[folder + interface + name] = "0\n";
	};
	make("eth0");
	make("eth1");
	for (const char *interface : {"eth0", "eth1", "late0"}) {
		HostBefore before = host.before();
		REQUIRE(change_port_settings(before, interface));
	}
	CHECK(host.files.content[folder + "eth1" + ignore] == "1\n");

	make("eth1"); // the driver was loaded again
	HostBefore before = host.before();
	REQUIRE(change_port_settings(before, "eth1"));
	CHECK(host.files.content[folder + "eth1" + ignore] == "1\n");

	std::erase_if(host.files.content, [](const auto &file) { return file.first.contains("/eth0/"); });
	CHECK(before.restore().value());
	CHECK(host.files.content[folder + "eth1" + ignore] == "0\n");
	CHECK_FALSE(host.files.content.contains(folder + "eth0" + ignore));
}

TEST_CASE("one setting is restored once, and the others stay recorded")
{
	Host host;
	REQUIRE(host.before().change(forward, "0"));
	REQUIRE(host.before().change(range, "28672 32767"));
	CHECK(host.before().restore(forward).value());
	CHECK(host.files.content[forward] == "1\n");
	CHECK_FALSE(host.before().restore(forward).value());
	CHECK(host.before().recall(range) == "32768 60999");
}
