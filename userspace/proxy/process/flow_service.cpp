// Describes a proxied connection like a translated flow. Records of IPv6 flows have no external endpoint.
#include "proxy/process/flow_service.h"

#include "dataplane/events/flow_filter.h"
#include "dataplane/poller/admission_status.h"
#include "proxy/flows.h"

#include "neuwerk/v1/dataplane.grpc.pb.h"

#include <arpa/inet.h>

namespace neuwerk::proxy {

namespace {

std::uint32_t age_ms_of(const FlowRecord &flow)
{
	return static_cast<std::uint32_t>((SystemClock().now() - flow.started) /
					  std::chrono::milliseconds(1));
}

std::uint16_t external_port_of(const FlowRecord &flow)
{
	return flow.packet.source.is_ipv4() ? flow.external.port : flow.packet.source_port;
}

v1::Flow message_of(const FlowRecord &flow)
{
	v1::Flow message;
	message.set_protocol("tcp");
	message.set_state(dataplane::proxied_state);
	message.set_direction("outbound");
	message.set_server_name(flow.server_name);
	message.set_generation(flow.rule.generation);
	message.set_idle_seconds(flow.traffic.idle_ms / 1000);
	message.set_inside_address(format_address(flow.packet.source));
	message.set_inside_port(flow.packet.source_port);
	message.set_remote_address(format_address(flow.packet.destination));
	message.set_remote_port(flow.packet.destination_port);
	if (flow.external.address.is_ipv4())
		message.set_external_address(format_address(flow.external.address));
	message.set_external_port(external_port_of(flow));
	message.set_age_ms(age_ms_of(flow));
	message.set_packets_out(flow.traffic.packets_out);
	message.set_bytes_out(flow.traffic.bytes_out);
	message.set_packets_in(flow.traffic.packets_in);
	message.set_bytes_in(flow.traffic.bytes_in);
	return message;
}

class FlowService final : public v1::Dataplane::Service {
public:
	FlowService(const Flows &flows, dataplane::Backlog &backlog) : flows_(flows), backlog_(backlog) {}

	grpc::Status Status(grpc::ServerContext *, const v1::StatusRequest *, v1::StatusReply *reply) override
	{
		dataplane::write_admission_status(flows_.usage(), *reply->mutable_admission());
		return grpc::Status::OK;
	}

	// It applies the filters by address, port and protocol. The caller applies the others.
	grpc::Status ListFlows(grpc::ServerContext *, const v1::ListFlowsRequest *request,
			       grpc::ServerWriter<v1::Flow> *writer) override
	{
		const auto filter = dataplane::FlowFilter::read(*request, {});
		if (!filter)
			return {grpc::StatusCode::INVALID_ARGUMENT, filter.error().what};
		flows_.list([&](const FlowRecord &flow) {
			const model::Packet &first = flow.packet;
			const Endpoint inside{first.source, first.source_port};
			return !filter->takes(first.protocol,
					      {inside,
					       {first.destination, first.destination_port},
					       first.source.is_ipv4() ? flow.external : inside}) ||
			       writer->Write(message_of(flow));
		});
		return grpc::Status::OK;
	}

	grpc::Status WatchBatches(grpc::ServerContext *context, const v1::WatchRequest *,
				  grpc::ServerWriter<v1::EventBatch> *writer) override
	{
		if (!backlog_.serve(*context, *writer))
			return {grpc::StatusCode::INVALID_ARGUMENT, "the call has no position"};
		return grpc::Status::OK;
	}

private:
	const Flows &flows_;
	dataplane::Backlog &backlog_;
};

} // namespace

void add_flow_event(dataplane::Backlog &backlog, const FlowRecord &flow)
{
	const std::chrono::nanoseconds now = SystemClock().now().time_since_epoch();
	const nw_event event{.time_ns = static_cast<__u64>(now.count()),
			     .source = model::to_abi(flow.packet.source),
			     .destination = model::to_abi(flow.packet.destination),
			     .source_port_be = htons(flow.packet.source_port),
			     .destination_port_be = htons(flow.packet.destination_port),
			     .generation = flow.rule.generation,
			     .rule = flow.rule.rule,
			     .group = flow.rule.group,
			     .kind = static_cast<__u8>(flow.end == NW_END_none ? NW_EVENT_flow_started
									       : NW_EVENT_flow_ended),
			     .verdict = NW_VERDICT_passed_to_proxy,
			     .protocol = flow.packet.protocol,
			     .reason = static_cast<__u8>(flow.end),
			     .external_port_be = htons(external_port_of(flow))};
	const TcpTraffic &traffic = flow.traffic;
	const Address &external = flow.external.address;
	backlog.add({event, traffic.packets_out, traffic.bytes_out, traffic.packets_in, traffic.bytes_in},
		    {.external_be = external.is_ipv4() ? htonl(external.to_ipv4()) : 0,
		     .age_ms = age_ms_of(flow)},
		    flow.server_name);
}

std::unique_ptr<grpc::Service> make_flow_service(const Flows &flows, dataplane::Backlog &backlog)
{
	return std::make_unique<FlowService>(flows, backlog);
}

} // namespace neuwerk::proxy
