// Tests the event stream over a Unix socket, with a poller that does not support batches.
#include "controller/supervision/poller_client.h"

#include "base/text.h"
#include "neuwerk/v1/dataplane.grpc.pb.h"

#include <doctest/doctest.h>
#include <grpcpp/grpcpp.h>

#include <unistd.h>

#include <filesystem>
#include <future>

using namespace neuwerk;

namespace {

struct EarlierPoller final : v1::Dataplane::Service {
	grpc::Status Watch(grpc::ServerContext *, const v1::WatchRequest *,
			   grpc::ServerWriter<v1::Event> *writer) override
	{
		v1::Event event;
		event.set_kind("flow_started");
		writer->Write(event);
		return grpc::Status::OK;
	}
};

} // namespace

TEST_CASE("a poller of an earlier release is watched event by event")
{
	const std::string socket = std::filesystem::temp_directory_path() / text("nw-poller-", getpid());
	EarlierPoller poller;
	const auto server = grpc::ServerBuilder()
				    .AddListeningPort("unix:" + socket, grpc::InsecureServerCredentials())
				    .RegisterService(&poller)
				    .BuildAndStart();
	std::promise<std::string> first;
	std::once_flag once;
	neuwerk::daemon::PollerClient client(socket);
	client.watch([] { return dataplane::FlowEvents::counted; },
		     [&](const dataplane::TrafficEvent &event, std::uint64_t count) {
			     std::call_once(once, [&] {
				     first.set_value(text(count, ' ', to_message(event).kind()));
			     });
		     });
	auto heard = first.get_future();
	REQUIRE(heard.wait_for(std::chrono::seconds(30)) == std::future_status::ready);
	CHECK(heard.get() == "1 flow_started");
	std::filesystem::remove(socket);
}
