// Tests which destinations the proxy refuses, and the source ports and counters of its sockets on loopback.
#include "proxy/sockets.h"

#include "base/address.h"
#include "proxy/flows.h"

#include <doctest/doctest.h>
#include <netinet/in.h>
#include <sys/resource.h>

namespace neuwerk::proxy {

TEST_CASE("loopback, link-local, unspecified, multicast and own addresses are forbidden in every spelling")
{
	const Settings settings{.source_ipv4 = *parse_address("192.0.2.2"),
				.own_addresses = {*parse_address("10.0.0.1")}};
	const auto is_forbidden = [&](const char *address) {
		return is_forbidden_destination(parse_address(address).value(), settings);
	};
	for (const char *address : {"127.0.0.1", "127.9.9.9", "::1", "::ffff:127.0.0.1", "169.254.1.1",
				    "::ffff:169.254.1.1", "fe80::1", "0.0.0.0", "0.1.2.3", "::", "224.0.0.1",
				    "ff02::1", "255.255.255.255", "10.0.0.1", "::ffff:10.0.0.1", "192.0.2.2"})
		CHECK_MESSAGE(is_forbidden(address), std::string(address));
	for (const char *address : {"10.0.0.2", "198.51.100.7", "2001:db8::1", "fd00::1"})
		CHECK_MESSAGE(!is_forbidden(address), std::string(address));
}

namespace {

struct PortChoice {
	PortChoice()
	{
		const sockaddr_in address{AF_INET, 0, {htonl(INADDR_LOOPBACK)}, {}};
		REQUIRE(bind(listener.get(), reinterpret_cast<const sockaddr *>(&address), sizeof address) ==
			0);
		REQUIRE(listen(listener.get(), 128) == 0);
		server = local_endpoint(listener.get()).value_or(Endpoint());
	}
	Result<Fd> connect()
	{
		attempts = 0;
		return start_connect(server, {source}, settings, [this](std::uint16_t port) {
			const bool is_used = flows.uses_port({source, port}, server);
			attempts += is_used ? 0 : 1;
			return is_used;
		});
	}

	Fd listener{socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)};
	Address source = ipv4(INADDR_LOOPBACK + 77);
	Endpoint server;
	Settings settings{.first_source_port = 61100, .source_port_count = 64}; // above the ephemeral ports
	Dependencies dependencies{.limits = [] { return nw_admission_limits{}; }};
	Flows flows{dependencies};
	std::uint32_t attempts = 0;
};

} // namespace

TEST_CASE_FIXTURE(PortChoice,
		  "a connection needs one socket up to the last port, and unknown conflicts are bounded")
{
	std::vector<Fd> sockets;
	std::vector<std::unique_ptr<Flow>> open;
	while (sockets.size() < settings.source_port_count) {
		sockets.push_back(connect().value());
		CHECK(attempts == 1);
		open.push_back(flows.admit({source, server.address, IPPROTO_TCP, 1, server.port}, {}, source,
					   server, settings)
				       .value());
		open.back()->start(sockets.back().get());
	}
	CHECK_FALSE(connect());
	CHECK(attempts == 0);
	open.clear();
	const Result<Fd> refused = connect();
	REQUIRE_FALSE(refused);
	CHECK(refused.error().kind == ErrorKind::resource_exhausted);
	CHECK(attempts == port_attempt_limit_count);
}

TEST_CASE_FIXTURE(PortChoice, "the record of a connection that the proxy has reset keeps its bytes")
{
	FlowRecord last;
	dependencies.record = [&](const FlowRecord &record) { last = record; };
	const Fd client = connect().value();
	const Fd accepted(accept4(listener.get(), nullptr, nullptr, SOCK_CLOEXEC));
	auto flow = flows.admit({source, server.address, IPPROTO_TCP, 1, server.port}, {}, source, server,
				settings)
			    .value();
	flow->start(client.get());
	std::string bytes(1000, 'x');
	REQUIRE(send(client.get(), bytes.data(), bytes.size(), 0) == 1000);
	REQUIRE(recv(accepted.get(), bytes.data(), bytes.size(), MSG_WAITALL) == 1000);
	flows.reset_if([](int, const model::Packet &) { return true; });
	CHECK(recv(accepted.get(), bytes.data(), 1, 0) == -1);
	flow.reset();
	CHECK(last.end == NW_END_tcp_rst);
	CHECK(last.traffic.payload_bytes_out == 1000);
	CHECK(last.traffic.packets_in > 0);
}

TEST_CASE_FIXTURE(PortChoice, "no other port is tried when descriptors have run out")
{
	// This comes first because UBSan opens a pipe when it first checks a virtual call on a type.
	const std::string reason = std::generic_category().message(EMFILE);
	rlimit before{};
	REQUIRE(getrlimit(RLIMIT_NOFILE, &before) == 0);
	const rlimit none{0, before.rlim_max};
	REQUIRE(setrlimit(RLIMIT_NOFILE, &none) == 0);
	const Result<Fd> refused = connect();
	setrlimit(RLIMIT_NOFILE, &before);
	REQUIRE_FALSE(refused);
	CHECK(refused.error().kind == ErrorKind::resource_exhausted);
	CHECK(refused.error().what.ends_with(reason));
	CHECK(attempts == 1);
}

} // namespace neuwerk::proxy
