// Tests the responses of the local socket during the start, and closing it with an open request.
#include "daemon/listeners/start_listener.h"

#include "base/fd.h"
#include "base/temporary_directory.h"
#include "base/text.h"
#include "controller/policy/policy_controller_fixture.h"
#include "controller/host/fake_routes.h"
#include "controller/recovery/replacement.h"

#include <sys/socket.h>
#include <sys/un.h>

#include <array>
#include <future>

using namespace neuwerk;
using namespace neuwerk::daemon;
using namespace std::chrono_literals;

namespace {

struct Start : ControllerFixture {
	const TemporaryDirectory directory;
	const std::string socket = directory / "s";
	std::string waits_for;
	std::promise<void> asked; // a probe has come, and waits for the loop from here on
	FakePoller poller;
	FakeRoutes routes;
	EventHub events;
	EventLoop loop;
	NodeMonitor node;

	Start()
	    : node((make_control(), NodeMonitor::Dependencies{
					    .loop = loop,
					    .control = *control,
					    .enforcer = enforcer,
					    .generations = generations,
					    .poller = poller,
					    .events = events,
					    .read_port_states = [this]() -> Result<Facts> {
						    asked.set_value();
						    return two_ports();
					    },
					    .poller_restarts = [] { return std::uint64_t{0}; },
					    .add_numbers = {},
					    .storage =
						    [this] {
							    return StorageHealth{.is_open = false,
										 .pending_tasks = waits_for};
						    },
					    .routes = routes}))
	{
	}
	// The whole answer.
	[[nodiscard]] std::string ask(const std::string &line) const
	{
		const Fd client(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0));
		sockaddr_un address{.sun_family = AF_UNIX, .sun_path = {}};
		socket.copy(address.sun_path, sizeof address.sun_path - 1);
		if (connect(client.get(), reinterpret_cast<const sockaddr *>(&address), sizeof address) != 0)
			return "nobody";
		const std::string request = text(line, " HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
		if (send(client.get(), request.data(), request.size(), MSG_NOSIGNAL) < 0)
			return "nobody";
		std::string answer;
		std::array<char, 4096> buffer;
		for (ssize_t count; (count = recv(client.get(), buffer.data(), buffer.size(), 0)) > 0;)
			answer.append(buffer.data(), static_cast<std::size_t>(count));
		return answer;
	}
};

} // namespace

TEST_CASE("a starting node answers with the tasks that are currently pending")
{
	Start start;
	const auto listener = open_start_listener(start.socket, start.node);
	REQUIRE(listener);
	for (const char *why :
	     {"cluster: 192.0.2.11:9601: connection refused", "records: the disk is full"}) {
		start.waits_for = why;
		for (const char *question :
		     {"GET /api/v1/status", "PUT /api/v1/policy?wait=all", "GET /api/v1/cluster/info/stream",
		      "DELETE /api/v1/service-accounts/a/tokens/b",
		      "POST /api/v1/settings/sso/providers/a/test"}) {
			CAPTURE(question);
			const std::string answer = start.ask(question);
			CHECK(answer.starts_with("HTTP/1.1 503 "));
			CHECK(answer.contains("retry-after: 1\r\n"));
			CHECK(answer.ends_with(text(R"({"error":"neuwerkd is starting: )", why, "\"}")));
		}
	}
	CHECK(start.ask("GET /health").ends_with(R"({"status":"ok"})"));
}

TEST_CASE("the listener of a start closes while a probe waits for the loop, which answers it first")
{
	Start start;
	REQUIRE(start.control->start(two_arm(), two_ports()));
	auto listener = open_start_listener(start.socket, start.node);
	REQUIRE(listener);
	auto answer = std::async(std::launch::async, [&] { return start.ask("GET /ready"); });
	start.asked.get_future().wait();
	close_listener(start.loop, std::move(listener));
	CHECK(answer.get().starts_with("HTTP/1.1 503 "));
	CHECK(start.ask("GET /health") == "nobody");
	CHECK_FALSE(is_there(start.socket));
	close_listener(start.loop, nullptr);
}

TEST_CASE("a start that waits for the data ports reports that instead of checks")
{
	Start start;
	start.waits_for = "data ports: in0 does not exist";
	auto reply = std::async(std::launch::async, [&] { return start.node.answer_http("/ready"); });
	while (reply.wait_for(0ms) != std::future_status::ready)
		(void)start.loop.run_for(1ms);
	const api::Response answer = reply.get();
	CHECK(answer.status == 503);
	CHECK(answer.body.contains("data ports: in0 does not exist"));
}
