// Tests a WebSocket from tunnel::dial to the server, with a socket at either end.
#include "api/http/server_fixture.h"
#include "base/websocket/tunnel.h"

#include <doctest/doctest.h>

#include <thread>

using namespace neuwerk;
using namespace neuwerk::api;

namespace {

struct TunnelBench {
	explicit TunnelBench(const std::string &target)
	{
		auto ends = tunnel::socket_pair().value();
		far = std::move(ends.second);
		Route route{.method = Method::get,
			    .path = "/tunnel",
			    .access = Access::open,
			    .reads = Reads::no_body};
		route.handle = [end = std::make_shared<Fd>(std::move(ends.first))](const Call &) {
			return Response{.status = 101, .tunnel = end};
		};
		server = Server::start(files.options, {route}, Authenticate()).value();
		near = tunnel::dial(io, {boost::asio::ip::address_v4::loopback(), server->port()},
				    "localhost", target)
			       .value();
		dialler = std::jthread([this] { io.run(); });
	}
	~TunnelBench()
	{
		io.stop();
	}

	ServerFixture files;
	std::unique_ptr<Server> server;
	Fd near, far;
	boost::asio::io_context io;
	std::jthread dialler;
};

// Returns fewer bytes if the connection has ended.
std::string read_bytes(const Fd &from, std::size_t count)
{
	std::string bytes(count, '\0');
	bytes.resize(static_cast<std::size_t>(
		std::max<ssize_t>(0, recv(from.get(), bytes.data(), count, MSG_WAITALL))));
	return bytes;
}

} // namespace

TEST_CASE("a tunnel carries megabytes both ways at once, and ends with either of its sockets or the server")
{
	TunnelBench bench("/tunnel");
	const std::string there = crypto::random_bytes(2 << 20), back = crypto::random_bytes(2 << 20);
	{
		const std::jthread one(
			[&] { send(bench.near.get(), there.data(), there.size(), MSG_NOSIGNAL); });
		const std::jthread other(
			[&] { send(bench.far.get(), back.data(), back.size(), MSG_NOSIGNAL); });
		CHECK((read_bytes(bench.far, there.size()) == there));
		CHECK((read_bytes(bench.near, back.size()) == back));
	}
	SUBCASE("near")
	{
		bench.near = Fd();
		CHECK(read_bytes(bench.far, 1).empty());
	}
	SUBCASE("far")
	{
		bench.far = Fd();
		CHECK(read_bytes(bench.near, 1).empty());
	}
	SUBCASE("server")
	{
		bench.server.reset();
		CHECK(read_bytes(bench.near, 1).empty());
		CHECK(read_bytes(bench.far, 1).empty());
	}
}

TEST_CASE("a server that offers no tunnel closes the near end")
{
	const TunnelBench bench("/api/v1/nothing");
	CHECK(read_bytes(bench.near, 1).empty());
}
