// Tests the queue and the syslog writer with collectors that are late, stall or restart.
#include "features/logs/outputs/output.h"

#include "features/logs/outputs/test_collector.h"

using namespace neuwerk;
using namespace neuwerk::logs;

namespace {

struct SharedClock final : Clock {
	[[nodiscard]] Instant now() const override
	{
		return Instant(elapsed.load());
	}
	std::atomic<Duration> elapsed{};
};

struct TcpOutput {
	TestCollector collector{SOCK_STREAM};
	SharedClock clock;
	Output output{collector.settings, syslog_writer(collector.settings, "fw1", clock), clock};
};

} // namespace

TEST_CASE_FIXTURE(TcpOutput, "a collector that starts late gets the queue, with octet counts")
{
	output.start();
	output.push({"\"ü\"", "denied", 1500, Severity::warning});
	REQUIRE(eventually([&] { return output.status().error.ends_with("Connection refused"); }));
	collector.start_listening();
	const Fd connection = collector.next_connection();
	CHECK(receive_some(connection) == "57 <132>1 1970-01-01T00:00:01.5Z fw1 neuwerk - denied - \"ü\"");
	REQUIRE(eventually([&] { return output.status().sent == 1; }));
	CHECK(output.status().error.empty());
}

TEST_CASE_FIXTURE(TcpOutput, "the first record after a collector's restart is not lost")
{
	collector.start_listening();
	output.start();
	for (const char *body : {"first", "second"}) {
		output.push({body});
		const Fd connection = collector.next_connection();
		CHECK(receive_some(connection).ends_with(body));
		REQUIRE(eventually([&] { return output.status().queued == 0; }));
	}
}

TEST_CASE_FIXTURE(TcpOutput, "records in the send buffer of a broken connection are sent again")
{
	collector.start_listening();
	output.push({"start" + std::string(30'000, 'x')});
	output.start();
	for (int attempt = 0; attempt < 2; attempt++)
		CHECK(receive_some(collector.next_connection()).contains("startx"));
	CHECK(output.status().sent == 0);
}

TEST_CASE_FIXTURE(TcpOutput,
		  "a stalled collector delays neither a producer nor the stop, and losses are counted")
{
	collector.start_listening();
	Record record{std::string(1000, 'x')};
	const auto push = [&](int count) {
		while (count-- > 0)
			output.push(record);
	};
	push(500);
	output.start();
	const Fd connection = collector.next_connection();
	REQUIRE(await_socket(connection, POLLIN, test_timeout, {}));
	push(4500);
	const OutputStatus full = output.status();
	CHECK(full.queued < 1000);
	CHECK(full.queued + full.lost == 5000);
	CHECK(full.has_lost_recently);
	CHECK(full.error.empty());
	record.may_use_reserve = true;
	push(10);
	CHECK(output.status().lost == full.lost);
	clock.elapsed = Output::loss_warning_time;
	CHECK(output.status().error == "the destination does not accept data");
	CHECK_FALSE(output.status().has_lost_recently);
	output.stop(SystemClock().now());
	CHECK(output.status().queued == full.queued + 10);
}

TEST_CASE_FIXTURE(TcpOutput, "the stop delivers the queue")
{
	collector.start_listening();
	output.start();
	output.push({"last"});
	output.stop(SystemClock().now() + test_timeout);
	CHECK(output.status().sent == 1);
}
