// Tests the verdict server and the poller's link over a real socket.
#include "proxy/verdicts/verdicts.h"

#include "base/temporary_directory.h"
#include "dataplane/inspector/verdict_link.h"

#include <doctest/doctest.h>
#include <poll.h>

#include <atomic>

namespace neuwerk::dataplane {

namespace {

// Returns nothing if the connection has ended.
std::optional<TlsAnswer> await_answer(SocketLink &link)
{
	pollfd readable{link.wake_fd(), POLLIN, 0};
	REQUIRE(poll(&readable, 1, 60'000) == 1);
	return link.receive();
}

} // namespace

TEST_CASE("the link gets every answer without blocking, and reconnects after a restart of the server")
{
	using Sent = VerdictLink::Sent;
	const TemporaryDirectory run;
	SocketLink link(run / verdict_socket_name);
	std::atomic<int> named_count = 0;
	const inspection::VerdictSources sources{[&](const inspection::Connection &connection, bool) {
							 named_count += connection.name == "a.test";
							 return inspection::Selection();
						 },
						 {}};
	TlsQuestion question{
		.metadata = {.is_known = true, .protocol = inspection::Protocol::tls, .name = "a.test"}};
	question.metadata.chain.assign(64 << 10, 'c');
	std::uint64_t now_ns = 0;
	for (std::uint64_t round = 1; round <= 2; round++) {
		CHECK(link.send(question, now_ns += SocketLink::reconnect_interval_ns) == Sent::no_proxy);
		auto listener = inspection::VerdictServer::listen(run.path());
		REQUIRE(listener);
		now_ns += SocketLink::reconnect_interval_ns;
		for (question.id = 0; link.send(question, now_ns) == Sent::yes;) // until the queue is full
			question.id++;
		REQUIRE(question.id > 0);
		named_count = 0;
		{
			const inspection::VerdictServer server(std::move(*listener), sources);
			for (std::uint64_t id = 0; id < question.id; id++) {
				const auto answer = await_answer(link);
				REQUIRE(answer);
				CHECK(answer->id == id);
				CHECK(answer->verdict.reason == inspection::Reason::no_policy);
			}
		}
		CHECK(named_count == question.id);
		CHECK(!await_answer(link));
		CHECK(link.disconnect_count() == round);
	}
}

} // namespace neuwerk::dataplane
