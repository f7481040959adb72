// Reads a backlog over a Unix socket, across restarts of the reader.
#include "controller/supervision/backlog_reader.h"

#include "base/temporary_directory.h"
#include "controller/supervision/event_position.h"
#include "dataplane/events/backlog.h"
#include "neuwerk/v1/dataplane.grpc.pb.h"
#include "telemetry/events/traffic_events.h"

#include <doctest/doctest.h>
#include <grpcpp/grpcpp.h>

#include <future>

namespace neuwerk::daemon {

namespace {

struct BacklogService final : v1::Dataplane::Service {
	grpc::Status WatchBatches(grpc::ServerContext *context, const v1::WatchRequest *,
				  grpc::ServerWriter<v1::EventBatch> *writer) override
	{
		backlog.serve(*context, *writer);
		return grpc::Status::OK;
	}
	dataplane::Backlog backlog;
};

} // namespace

// Another event bus lost such events: https://github.com/nmshd/backbone/pull/325
TEST_CASE("events from before the start and from between two readers are delivered once")
{
	const TemporaryDirectory directory;
	const std::string socket = directory / "poller.sock";
	BacklogService poller;
	const auto server = grpc::ServerBuilder()
				    .AddListeningPort("unix:" + socket, grpc::InsecureServerCredentials())
				    .RegisterService(&poller)
				    .BuildAndStart();
	SystemFiles files;
	telemetry::EventFeed events;
	std::vector<std::uint32_t> rules;
	for (const std::uint32_t rule : {1, 2, 3}) {
		poller.backlog.add(dataplane::EventRecord{{.rule = rule}});
		std::promise<void> arrived;
		const auto take = [&](const dataplane::EventRecord &record, const auto &) {
			rules.push_back(record.event.rule);
			if (record.event.rule == rule)
				arrived.set_value();
		};
		const auto subscription = events.subscribe<telemetry::BacklogBatch>(
			"test", [&](const auto &next) { dataplane::for_each_record(next.batch, take); });
		const auto reader = read_backlog(socket, events, files);
		REQUIRE(arrived.get_future().wait_for(std::chrono::seconds(30)) == std::future_status::ready);
	}
	poller.backlog.close();
	CHECK(rules == std::vector<std::uint32_t>{1, 2, 3});
	CHECK(!read_backlog(socket, events, files));
	CHECK(!files.read(EventPosition::path_of(socket)));
}

} // namespace neuwerk::daemon
