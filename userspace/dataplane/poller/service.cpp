// The gRPC door over a synchronous server; flows are read from the table by its threads, not by the packet
// thread.
#include "dataplane/poller/service.h"

#include "abi/inspected.h"
#include "base/address.h"
#include "base/text.h"
#include "dataplane/flows/flow_state.h"
#include "dataplane/poller/admission_status.h"
#include "dataplane/poller/data_ports.h"
#include "dataplane/events/flow_filter.h"
#include "dataplane/poller/flow_rule_filter.h"

#include "path/flow.h"
#include "path/track.h"

#include "neuwerk/v1/dataplane.grpc.pb.h"
#include "policy/model/abi_address.h"

#include <grpcpp/grpcpp.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <ctime>

namespace neuwerk::dataplane {

namespace {

namespace v1 = neuwerk::v1;

constexpr auto stop_patience = std::chrono::milliseconds(500);
constexpr std::uint32_t cancel_check_lines = 1u << 16;

constexpr const char *state_names[] = {
#define NW_STATE_NAME(name) #name,
	NW_FLOW_STATES(NW_STATE_NAME)
#undef NW_STATE_NAME
};

std::string address_text(const nw_address &address)
{
	return format_address(model::from_abi(address));
}

std::string state_text(nw_flow_state state)
{
	if (state == NW_STATE_new_flow)
		return "new";
	return state == NW_STATE_assured ? "established" : state_names[state];
}

std::vector<std::string> state_texts()
{
	std::vector<std::string> texts;
	for (int state = 0; state < NW_STATE_COUNT; state++)
		texts.push_back(state_text(static_cast<nw_flow_state>(state)));
	texts.emplace_back(proxied_state); // a valid filter, which no entry of the table matches
	return texts;
}

std::uint64_t service_time_ns()
{
	timespec now{};
	clock_gettime(CLOCK_MONOTONIC, &now);
	return static_cast<__u64>(now.tv_sec) * 1'000'000'000 + static_cast<__u64>(now.tv_nsec);
}

class Door final : public v1::Dataplane::Service {
public:
	explicit Door(ServiceSources sources) : sources_(std::move(sources)) {}

	grpc::Status Status(grpc::ServerContext *, const v1::StatusRequest *, v1::StatusReply *reply) override
	{
		const TrackerStatus status = sources_.tracker->status();
		reply->set_pid(static_cast<std::uint64_t>(getpid()));
		reply->set_active_flows(status.active_flows);
		reply->set_adopted_flows(status.adopted_flows);
		reply->set_allowed_names(status.allowed_names);
		reply->set_denied_names(status.denied_names);
		reply->set_ring_drops(ring_drops(sources_.sockets));
		reply->set_events_lost(sources_.subscribers->lost());
		reply->set_unresolved_next_hops(sources_.next_hops->unresolved());
		for (const std::string &interface : sources_.interfaces)
			reply->add_ports(interface);
		const nw_config &config = *sources_.config;
		for (std::uint8_t i = 0; config.snat_mode != NW_SNAT_NONE && i < config.external_count; i++) {
			if (config.external[i].word_be[3] == 0) // The address has been removed.
				continue;
			v1::SnatPool &pool = *reply->add_snat_pools();
			pool.set_external_address(address_text(config.external[i]));
			pool.set_flows(sources_.tracker->translated_flows(i));
			pool.set_ports_per_remote(sources_.memory.nat
							  ? PortSpan::of(*sources_.memory.nat).count
							  : external_port_count);
		}
		write_admission_status(sources_.tracker->usage().snapshot(), *reply->mutable_admission());
		if (sources_.memory.active)
			reply->mutable_admission()->set_generation(
				nw_load(&sources_.memory.active->generation));
		return grpc::Status::OK;
	}

	// Lines that the filter refuses cost a look each: 1 flow of a million is found in a moment.
	grpc::Status ListFlows(grpc::ServerContext *context, const v1::ListFlowsRequest *request,
			       grpc::ServerWriter<v1::Flow> *writer) override
	{
		const auto filter = FlowFilter::read(*request, state_texts());
		if (!filter)
			return {grpc::StatusCode::INVALID_ARGUMENT, filter.error().what};
		if (request->deciders_size() > 0 && !sources_.memory.active)
			return {grpc::StatusCode::UNIMPLEMENTED, "flows cannot be listed by their rule"};
		FlowJudge judge(sources_.memory, *request);
		const FlowTable &table = sources_.tracker->table();
		std::uint32_t sent = 0;
		writer->SendInitialMetadata(); // A buffered write that includes it would never complete.
		for (std::uint32_t index = 0; index < table.size(); index++) {
			const auto out = table.read(index);
			if (!out || nw_is_inbound(&*out) || !sources_.tracker->notes().has_begun(index) ||
			    (sources_.tracker->is_copy(index) && !request->with_copies()))
				continue;
			if (index % cancel_check_lines == 0 && (stopping_ || context->IsCancelled()))
				break;
			if (!filter->takes(*out, *sources_.config) ||
			    !filter->takes_state(state_of(index, *out)) ||
			    !judge.takes(*out, tls_rule_of(index, *out)))
				continue;
			// Without the hint, each flow would wake threads in both processes.
			if (stopping_ || context->IsCancelled() ||
			    !writer->Write(flow_message(index, *out), grpc::WriteOptions().set_buffer_hint()))
				break;
			if (request->limit() != 0 && ++sent == request->limit())
				break;
		}
		if (stopping_) // A partial list must not look complete.
			return {grpc::StatusCode::UNAVAILABLE, "the poller is stopping"};
		if (judge.is_outdated())
			return {grpc::StatusCode::ABORTED, "the active policy has changed: try again"};
		return grpc::Status::OK;
	}

	grpc::Status WatchBatches(grpc::ServerContext *context, const v1::WatchRequest *,
				  grpc::ServerWriter<v1::EventBatch> *writer) override
	{
		if (sources_.subscribers->backlog().serve(*context, *writer))
			return grpc::Status::OK;
		const auto subscription = sources_.subscribers->subscribe();
		writer->SendInitialMetadata(); // the client knows from when on it sees everything
		v1::EventBatch batch;
		while (!subscription->ended() && !context->IsCancelled())
			if (subscription->next(batch, cancel_check_period) && !writer->Write(batch))
				break;
		return grpc::Status::OK;
	}

	void stop()
	{
		stopping_ = true;
	}

private:
	[[nodiscard]] std::optional<FlowRule> tls_rule_of(std::uint32_t index, const nw_flow_line &out) const
	{
		return out.kind & NW_LINE_INSPECTED ? sources_.tracker->tls_rules().of(index) : std::nullopt;
	}

	[[nodiscard]] nw_flow_state state_of(std::uint32_t index, const nw_flow_line &out) const
	{
		const std::uint32_t inbound = sources_.tracker->notes().partner(index);
		const FlowTable &table = sources_.tracker->table();
		const auto in = inbound < table.size() ? table.read(inbound) : std::nullopt;
		return flow_state(out, in ? in->seen : __u8{0});
	}

	[[nodiscard]] v1::Flow flow_message(std::uint32_t index, const nw_flow_line &out) const
	{
		const FlowNotes &notes = sources_.tracker->notes();
		const std::uint32_t inbound = notes.partner(index);
		const FlowTable &table = sources_.tracker->table();
		const nw_flow_line in = inbound < table.size() ? table.read(inbound).value_or(nw_flow_line{})
							       : nw_flow_line{};
		const FlowTotals totals_out = notes.totals(index, out.traffic);
		const FlowTotals totals_in = in.sequence ? notes.totals(inbound, in.traffic) : FlowTotals{};
		const std::uint16_t now = nw_tick_of(service_time_ns());
		const std::uint32_t idle_ticks =
			std::min(ticks_between(out.last_seen_ticks, now),
				 ticks_between(in.sequence ? in.last_seen_ticks : out.last_seen_ticks, now));
		v1::Flow flow;
		flow.set_inside_address(address_text(out.inside));
		flow.set_inside_port(NW_HOST16(out.inside_port_be));
		flow.set_remote_address(address_text(out.remote));
		flow.set_remote_port(NW_HOST16(out.remote_port_be));
		if (out.external != NW_NOT_TRANSLATED)
			flow.set_external_address(address_text(nw_external_address(&out, sources_.config)));
		flow.set_external_port(NW_HOST16(out.external_port_be));
		flow.set_protocol(format_protocol(out.protocol));
		flow.set_state(state_text(flow_state(out, in.seen)));
		flow.set_idle_seconds(static_cast<std::uint32_t>(idle_ticks * tick_ns / 1'000'000'000));
		flow.set_is_copy(sources_.tracker->is_copy(index));
		if (out.kind & NW_LINE_BY_NAME)
			flow.set_server_name(sources_.tracker->server_name(index));
		flow.set_direction(model::direction_name(out.zone));
		flow.set_age_ms(notes.age_ms(index, service_time_ns()));
		flow.set_packets_out(totals_out.packets);
		flow.set_bytes_out(totals_out.bytes);
		flow.set_packets_in(totals_in.packets);
		flow.set_bytes_in(totals_in.bytes);
		// The generation is too low for a flow that has been idle since an address set changed.
		const nw_policy_active *active = sources_.memory.active;
		const std::uint32_t sets_version = active ? nw_load(&active->sets_version) : 0;
		flow.set_generation(std::max(out.judged_generation, sets_version) - sets_version);
		return flow;
	}

	ServiceSources sources_;
	std::atomic<bool> stopping_ = false;
};

} // namespace

struct Service::State {
	explicit State(ServiceSources sources) : door(std::move(sources)) {}
	Door door;
	std::unique_ptr<grpc::Server> server;
};

Service::Service(std::unique_ptr<State> state) : state_(std::move(state)) {}
Service::Service(Service &&) noexcept = default;
Service::~Service() = default;

Result<Service> Service::start(const std::string &socket, ServiceSources sources)
{
	grpc::Service *sharing = sources.sharing;
	auto state = std::make_unique<State>(std::move(sources));
	unlink(socket.c_str());
	const mode_t mask = umask(0177);
	grpc::ServerBuilder builder;
	builder.SetSyncServerOption(grpc::ServerBuilder::NUM_CQS, 1);
	builder.SetSyncServerOption(grpc::ServerBuilder::MAX_POLLERS, 2);
	builder.AddChannelArgument(GRPC_ARG_HTTP2_BDP_PROBE, 0);
	builder.AddChannelArgument(GRPC_ARG_HTTP2_STREAM_LOOKAHEAD_BYTES, stream_window_bytes);
	builder.AddListeningPort("unix:" + socket, grpc::InsecureServerCredentials());
	builder.RegisterService(&state->door);
	if (sharing)
		builder.RegisterService(sharing);
	state->server = builder.BuildAndStart();
	umask(mask);
	if (!state->server)
		return fail(ErrorKind::unavailable,
			    text("cannot listen on ", socket, ": is the directory there and writable?"));
	return Service(std::move(state));
}

void Service::stop()
{
	state_->door.stop();
	state_->server->Shutdown(std::chrono::system_clock::now() + stop_patience);
}

} // namespace neuwerk::dataplane
