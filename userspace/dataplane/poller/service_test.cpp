// Tests the poller's service over its real socket. Filters must apply before the limit.
#include "dataplane/poller/service.h"

#include "dataplane/flows/test_world.h"
#include "policy/model/decider.h"
#include "neuwerk/v1/dataplane.grpc.pb.h"

#include <doctest/doctest.h>
#include <grpcpp/grpcpp.h>

#include <unistd.h>

#include <bit>
#include <filesystem>
#include <optional>
#include <thread>

using namespace neuwerk;
using namespace neuwerk::dataplane;
using namespace neuwerk::dataplane::test;

namespace {

constexpr std::uint32_t flow_count = 2000;

// A table as a poller left it: flow i goes from 10.0.0.5 to port 443 of a server of its own, flow `odd_one`
// to 8443.
void fill(World &world, std::uint32_t odd_one)
{
	FlowTable table(world.lines, *world.config, 1);
	for (std::uint32_t i = 0; i < flow_count; i++) {
		nw_flow_line line{.protocol = NW_PROTOCOL_TCP,
				  .kind = NW_LINE_INBOUND,
				  .inside = nw_mapped_ipv4(NW_BE32(client)),
				  .remote = nw_mapped_ipv4(NW_BE32(0xc6120000 + i)),
				  .inside_port_be = NW_BE16(40000),
				  .remote_port_be = NW_BE16(i == odd_one ? 8443 : 443),
				  .external_port_be = NW_BE16(2000),
				  .next_hop = inside_hop,
				  .external = 0,
				  .seen = NW_SEEN_SYN | NW_SEEN_ACK};
		REQUIRE(table.publish(line, world.now_ns));
		line.kind = 0;
		line.next_hop = outside_hop;
		REQUIRE(table.publish(line, world.now_ns));
	}
}

struct Found {
	std::vector<v1::Flow> flows;
	grpc::Status status;
};

Found ask(v1::Dataplane::Stub &stub, const v1::ListFlowsRequest &question)
{
	Found found;
	grpc::ClientContext context;
	const auto stream = stub.ListFlows(&context, question);
	for (v1::Flow flow; stream->Read(&flow);)
		found.flows.push_back(flow);
	found.status = stream->Finish();
	return found;
}

struct ServedTable {
	World world{std::bit_ceil(flow_count * 4)};
	std::string socket =
		std::filesystem::temp_directory_path() / ("nw-service-" + std::to_string(getpid()));
	std::optional<Service> service;
	std::unique_ptr<v1::Dataplane::Stub> stub;

	ServedTable()
	{
		fill(world, flow_count - 1);
		world.start();
		REQUIRE(world.tracker->status().active_flows == flow_count);
		auto started =
			Service::start(socket, {.config = world.config.get(),
						.tracker = world.tracker.get(),
						.next_hops = nullptr,
						.subscribers = nullptr,
						.sockets = {},
						.interfaces = {},
						.memory = {world.config.get(), &world.active, world.nodes,
							   world.decisions, world.lines, world.hops}});
		REQUIRE(started);
		service.emplace(std::move(*started));
		grpc::ChannelArguments
			small_window; // The service cannot send the whole list before it is read.
		small_window.SetInt(GRPC_ARG_HTTP2_BDP_PROBE, 0);
		small_window.SetInt(GRPC_ARG_HTTP2_STREAM_LOOKAHEAD_BYTES, 1024);
		stub = v1::Dataplane::NewStub(grpc::CreateCustomChannel(
			"unix:" + socket, grpc::InsecureChannelCredentials(), small_window));
	}
};

} // namespace

TEST_CASE_FIXTURE(ServedTable, "a list that the poller's stop interrupts ends with an error")
{
	grpc::ClientContext context;
	const auto stream = stub->ListFlows(&context, {});
	v1::Flow flow;
	REQUIRE(stream->Read(&flow));
	const std::jthread stopper([&] { service->stop(); });
	while (std::filesystem::exists(socket)) // gRPC removes it when the stop begins.
		std::this_thread::yield();
	std::uint32_t count = 1;
	while (stream->Read(&flow))
		count++;
	CHECK(count < flow_count);
	CHECK_FALSE(stream->Finish().ok());
}

TEST_CASE_FIXTURE(ServedTable,
		  "one flow of many is found by its port, its address or its rule, whatever the limit")
{
	v1::ListFlowsRequest question;
	question.set_limit(1);
	CHECK(ask(*stub, question).flows.size() == 1);
	v1::PortRange &port = *question.add_ports();
	port.set_first(8443);
	port.set_last(8443);
	const Found by_port = ask(*stub, question);
	REQUIRE(by_port.flows.size() == 1);
	CHECK(by_port.flows[0].remote_port() == 8443);
	question.clear_ports();
	question.add_networks(by_port.flows[0].remote_address() + "/32");
	CHECK(ask(*stub, question).flows.at(0).remote_port() == 8443);
	question.add_states("closing");
	CHECK(ask(*stub, question).flows.empty());

	question.Clear();
	question.set_generation(world.active.generation);
	v1::Decider &decider = *question.add_deciders();
	decider.set_rule(7); // lets everything pass in this world
	CHECK(ask(*stub, question).flows.size() == flow_count);
	decider.set_group(model::group_number_at(model::groups_per_page)); // the same 16 bits
	CHECK(ask(*stub, question).flows.empty());
	decider.set_group(0);
	decider.set_rule(8);
	CHECK(ask(*stub, question).flows.empty());
	question.set_generation(world.active.generation + 1);
	CHECK(ask(*stub, question).status.error_code() == grpc::StatusCode::ABORTED);
	question.Clear();
	question.add_states("open");
	CHECK(ask(*stub, question).status.error_code() == grpc::StatusCode::INVALID_ARGUMENT);
	service->stop();
}
