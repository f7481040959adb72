// Tests the setup with fake hosts and real files.
#include "daemon/setup/setup.h"

#include "base/text.h"

#include <doctest/doctest.h>
#include <netinet/in.h>

#include <cstdlib>
#include <filesystem>
#include <sstream>

using namespace neuwerk;
using namespace neuwerk::daemon;

namespace {

struct Setting {
	SystemFiles files;
	std::string folder = (std::filesystem::temp_directory_path() / "nw-setup-XXXXXX").string();
	std::string path = text(mkdtemp(folder.data()), "/etc/config.yaml");
	std::map<std::uint64_t, std::string> programs;
	dataplane::PortReport ports;
	SetupHost host{{{"eth0", {"203.0.113.1/24"}, true}, {"eth1", {"10.0.0.1/24"}}},
		       {.sockets = {}, .addresses = {{"eth0", "203.0.113.1"}, {"eth1", "10.0.0.1"}}},
		       [this](std::uint64_t inode) { return programs[inode]; },
		       [this](std::span<const dataplane::PortSpec>) { return ports; }};
	SetupWish wish{.inside = "eth1", .outside = "eth0", .is_confirmed = true};
	std::string shown;

	~Setting()
	{
		std::error_code unused;
		std::filesystem::remove_all(folder, unused);
	}
	// Without `typed` there is no terminal.
	Result<> run(const char *typed = nullptr)
	{
		std::istringstream answers(typed ? typed : "");
		std::ostringstream out;
		auto done = set_up(files, path, wish, host, typed ? &answers : nullptr, out);
		shown = out.str();
		return done;
	}
	std::string refusal(const char *typed = nullptr)
	{
		const auto done = run(typed);
		REQUIRE_FALSE(done);
		CHECK_FALSE(files.read(path));
		return done.error().what;
	}
	Config written()
	{
		return read_config(files, path, {}).value();
	}
	void add_socket(const std::string &program, const std::string &address, std::uint16_t port,
			const std::string &peer = "")
	{
		const std::uint64_t inode = programs.size() + 1;
		programs[inode] = program;
		host.view.sockets.push_back({IPPROTO_TCP, address, port, peer, inode});
	}
	void add_third_card()
	{
		host.interfaces.push_back({"eth2", {"192.0.2.10/24"}});
		host.view.addresses.push_back({"eth2", "192.0.2.10"});
	}
	std::vector<std::string> services()
	{
		std::vector<std::string> words;
		for (const dataplane::HostService &each : written().dataplane.host_services)
			words.push_back(
				text(each.is_dhcp ? "dhcp" : format_protocol(each.protocol),
				     each.port == 0 ? "" : text(' ', each.port),
				     each.side == NW_SIDE_BOTH ? "" : text(' ', side_name(each.side))));
		return words;
	}
};

using Words = std::vector<std::string>;

} // namespace

TEST_CASE_FIXTURE(Setting, "on a host with two cards, Enter twice and a yes make an appliance")
{
	wish = {};
	REQUIRE(run("\n\n Y\n"));
	const auto ports = written().dataplane.ports;
	REQUIRE(ports.size() == 2);
	CHECK((ports[0].interface == "eth1" && ports[0].side == NW_SIDE_INSIDE));
	CHECK((ports[1].interface == "eth0" && ports[1].side == NW_SIDE_OUTSIDE));
	CHECK(services() == Words{"tcp 22 inside", "icmp"});
	CHECK(shown.find(files.read(path).value()) < shown.find("Write it?"));
	CHECK(!shown.contains("warning"));
}

TEST_CASE_FIXTURE(Setting, "an invalid answer repeats the question, and several cards have no default")
{
	wish = {};
	add_third_card();
	REQUIRE(run("eht0\neth0\n\neth2\ny\n"));
	CHECK(shown.contains("outside: there is no interface 'eht0': this host has eth0, eth1, eth2"));
	CHECK(written().dataplane.ports[0].interface == "eth2");
}

TEST_CASE_FIXTURE(Setting, "nothing is written without a yes")
{
	wish.is_confirmed = false;
	CHECK(refusal("\n") == "nothing was changed: no yes");
	CHECK(refusal("") == "nothing was changed: no yes");
	CHECK(refusal() == "nothing was changed: without a terminal, confirm with --yes");
	wish = {.is_confirmed = true};
	CHECK(refusal("eth0\n") == "nothing was changed: no answer");
	CHECK(refusal() == "nothing was changed: without a terminal, specify --inside and --outside");
}

TEST_CASE_FIXTURE(Setting, "no service is cut off, so the first start passes the lockout check")
{
	add_socket("sshd", "0.0.0.0", 2222);
	add_socket("web\nversion: 2", "10.0.0.1", 80);
	add_socket("postgres", "127.0.0.1", 5432);
	SUBCASE("with two cards") {}
	SUBCASE("with a third one")
	{
		add_third_card();
	}
	REQUIRE(run());
	CHECK(services() == Words{"tcp 22 inside", "tcp 80", "tcp 2222 inside", "icmp"});
	CHECK(LockoutGuard(files, folder, false).ask(written(), host.view, host.program_of));
}

TEST_CASE_FIXTURE(Setting, "with a management interface, SSH stays on a data port only for a current session")
{
	add_third_card();
	add_socket("sshd", "0.0.0.0", 22);
	wish.management = "eth2";
	wish.may_replace = true;
	REQUIRE(run());
	CHECK(written().management_interface == "eth2");
	CHECK(services() == Words{"icmp"});
	add_socket("sshd", "203.0.113.1", 22, "198.51.100.7");
	REQUIRE(run());
	CHECK(services() == Words{"tcp 22", "icmp"});
}

TEST_CASE_FIXTURE(Setting, "a public management address gets the API, and the metrics stay on loopback")
{
	add_third_card();
	wish.management = "eth2";
	wish.may_replace = true;
	REQUIRE(run());
	const auto listeners = listeners_of(written(), parse_address("192.0.2.10").value());
	REQUIRE(listeners);
	CHECK(listeners->external_url == "https://192.0.2.10:8443");
	CHECK(format_endpoint(listeners->metrics) == "127.0.0.1:8080");
	CHECK(shown.contains("warning: eth2 has the public address 192.0.2.10."));
	for (const Words &addresses : {Words{"10.9.0.1/24"}, Words{}}) {
		host.interfaces.back().addresses = addresses;
		REQUIRE(run());
		CHECK_FALSE(written().metrics.bind);
		CHECK(!shown.contains("public address"));
	}
}

TEST_CASE_FIXTURE(Setting,
		  "SSH and the API open on the outside only for an administrator who is connected there")
{
	wish.may_replace = wish.opens_api = true;
	add_socket("sshd", "0.0.0.0", 22);
	add_socket("sshd", "10.0.0.1", 22, "10.0.0.7");
	REQUIRE(run());
	CHECK(services() == Words{"tcp 22 inside", "tcp 8443 inside", "icmp"});
	CHECK(written().http.bind == parse_endpoint("10.0.0.1:8443").value());
	CHECK(!shown.contains("warning"));
	CHECK(LockoutGuard(files, folder, false).ask(written(), host.view, host.program_of));

	add_socket("sshd", "10.0.0.1", 22, "198.51.100.7");
	host.view.interface_towards = [](const std::string &peer) {
		return peer == "10.0.0.7" ? "eth1" : "eth0";
	};
	REQUIRE(run());
	CHECK(services() == Words{"tcp 22", "tcp 8443", "icmp"});
	CHECK(listeners_of(written(), {}).value().external_url == "https://203.0.113.1:8443");
	CHECK(written().http.tls_names == Words{"10.0.0.1"});
	CHECK(shown.contains("SSH and the API are open to every address on eth0"));
	CHECK(LockoutGuard(files, folder, false).ask(written(), host.view, host.program_of));
}

TEST_CASE_FIXTURE(Setting, "--api needs an address of either family and no management interface")
{
	wish.opens_api = true;
	host.interfaces[1].addresses = {"2001:db8::1/64"};
	REQUIRE(run());
	CHECK(written().http.bind == parse_endpoint("[2001:db8::1]:8443").value());
	REQUIRE(files.remove(path));
	host.interfaces[1].addresses.clear();
	CHECK(refusal() == "--api needs an address on eth1");
	add_third_card();
	wish.management = "eth2";
	CHECK(refusal().ends_with("omit --api or --management"));
}

TEST_CASE_FIXTURE(Setting, "a running DHCP server keeps its clients on the inside")
{
	host.view.sockets.push_back({IPPROTO_UDP, "0.0.0.0", 67, "", 9});
	REQUIRE(run());
	CHECK(services() == Words{"tcp 22 inside", "dhcp 67 inside", "icmp"});
	CHECK(LockoutGuard(files, folder, false).ask(written(), host.view, host.program_of));
}

TEST_CASE_FIXTURE(Setting, "warnings appear before the confirmation")
{
	std::swap(wish.inside, wish.outside);
	host.interfaces[1].addresses.clear();
	host.view.addresses.push_back({"eth0", "2001:db8::1"});
	add_socket("sshd", "::", 22);
	add_socket("sshd", "2001:db8::1", 22, "2001:db8::7");
	REQUIRE(run());
	for (const char *warning : {"eth1 has no IPv4 address", "swapped?", "tcp 22 is in use over IPv6"})
		CHECK_MESSAGE(shown.contains(warning), warning);
}

TEST_CASE_FIXTURE(Setting, "an IPv6-only port switches IPv6 on, and only IPv4 clients get a warning")
{
	wish.may_replace = true;
	REQUIRE(run());
	CHECK_FALSE(written().dataplane.ipv6);
	host.interfaces[0].addresses.clear();
	host.interfaces[0].is_ipv6_only = true;
	REQUIRE(run());
	CHECK(shown.contains("eth0 has no IPv4 address for SNAT"));
	host.interfaces[1].is_ipv6_only = true;
	host.view.addresses.push_back({"eth1", "2001:db8::1"});
	add_socket("web", "2001:db8::1", 80);
	REQUIRE(run());
	CHECK(written().dataplane.ipv6);
	CHECK(!shown.contains("warning"));
	CHECK(LockoutGuard(files, folder, false).ask(written(), host.view, host.program_of));
}

TEST_CASE_FIXTURE(Setting, "the member of a bond is refused, and an odd name stays a name")
{
	host.interfaces[1].master = "a,side#{";
	host.interfaces.push_back({.name = "a,side#{"});
	CHECK(refusal() == "inside: eth1 belongs to a,side#{: use that interface instead");
	wish.inside = "a,side#{";
	REQUIRE(run());
	CHECK(written().dataplane.ports[0].interface == "a,side#{");
	CHECK(files.read(path)->contains("side: outside, mode: auto"));
}

TEST_CASE_FIXTURE(Setting, "every problem of every port is named, and so is a fallback to generic mode")
{
	ports.problems = {"interface eth1: one", "interface eth0: two"};
	CHECK(refusal() == "interface eth1: one\ninterface eth0: two");
	ports = {.warnings = {"a lower MTU", "generic mode"}};
	REQUIRE(run());
	CHECK(shown.contains("warning: a lower MTU\nwarning: generic mode\n"));
}

TEST_CASE_FIXTURE(Setting, "one card has one role, and more services than fit are refused")
{
	wish.management = "eth0";
	CHECK(refusal().starts_with("management: eth0 is a data port"));
	wish.management = "";
	for (std::uint16_t port = 100; port < 100 + NW_HOST_SERVICE_LIMIT; port++)
		add_socket("many", "0.0.0.0", port);
	CHECK(refusal().starts_with("this host must be configured manually: dataplane.host_services"));
	wish.inside = "eth0";
	CHECK(refusal().starts_with("eth0 cannot be both inside and outside"));
}

TEST_CASE_FIXTURE(Setting, "an existing configuration is replaced only on request, and a copy is kept")
{
	REQUIRE(run());
	CHECK(run()); // the same again
	REQUIRE(write_whole(files, path, "mine"));
	CHECK(run().error().kind == ErrorKind::conflict);
	CHECK(files.read(path) == "mine");
	wish.may_replace = true;
	REQUIRE(run());
	CHECK(files.read(path + ".before-setup") == "mine");
	CHECK(written().dataplane.ports.size() == 2);
}
