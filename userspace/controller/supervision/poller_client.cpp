// Implements the poller's client with gRPC.
#include "controller/supervision/poller_client.h"

#include "base/delegated_files.h"
#include "base/error_codes.h"
#include "base/text.h"
#include "controller/supervision/event_position.h"
#include "dataplane/events/backlog.h"
#include "proto/read_stream.h"

#include "neuwerk/v1/dataplane.grpc.pb.h"

#include <grpcpp/grpcpp.h>
#include <unistd.h>

#include <chrono>
#include <condition_variable>
#include <mutex>
#include <thread>

namespace neuwerk::daemon {

namespace {

// The poller answers from memory, so a slower answer means that it is stuck.
constexpr auto status_timeout = std::chrono::milliseconds(500);
constexpr auto reconnect_pause = std::chrono::milliseconds(250);
constexpr int quick_look_count = 8; // for a missing socket; later looks have the longer pause
constexpr auto absent_socket_pause = std::chrono::milliseconds(1000);

std::unexpected<Error> error_of(const grpc::Status &status, const std::string &socket)
{
	// gRPC's message for a missing server mentions only channels and resolvers.
	if (status.error_code() == grpc::StatusCode::UNAVAILABLE)
		return fail(ErrorKind::unavailable, text("no poller answers on ", socket));
	if (status.error_code() == grpc::StatusCode::DEADLINE_EXCEEDED)
		return fail(ErrorKind::unavailable, text("the poller did not answer in time on ", socket));
	return fail(kind_of_grpc_code(status.error_code()), text("the poller: ", status.error_message()));
}

} // namespace

struct PollerClient::State {
	std::string socket;
	std::shared_ptr<grpc::Channel> channel;
	std::unique_ptr<v1::Dataplane::Stub> stub;
	std::thread watcher;
	std::mutex mutex;
	std::condition_variable changed;
	bool stopping = false;                   // under mutex
	grpc::ClientContext *watching = nullptr; // under mutex

	void watch_once(const std::function<void(v1::EventBatch &)> &take, EventPosition *position = nullptr)
	{
		grpc::ClientContext context;
		if (position)
			context.AddMetadata(dataplane::position_key, text(position->get()));
		// The call is queued until the poller listens, so it starts no later than status() succeeds.
		// A client that waits for /ready therefore sees every later event.
		context.set_wait_for_ready(true);
		{
			const std::scoped_lock lock(mutex);
			if (stopping)
				return;
			watching = &context;
		}
		const auto stream = stub->WatchBatches(&context, v1::WatchRequest{});
		if (position) {
			stream->WaitForInitialMetadata();
			if (const auto start = dataplane::position_in(context.GetServerInitialMetadata()))
				position->set(*start);
		}
		for (v1::EventBatch batch; stream->Read(&batch);)
			take(batch);
		// A poller that stops waits until its GOAWAY is acknowledged, and serves no new flows
		// meanwhile. gRPC reads the connection only while a thread waits for it.
		if (stream->Finish().ok())
			channel->WaitForStateChange(GRPC_CHANNEL_READY,
						    std::chrono::system_clock::now() + status_timeout);
		const std::scoped_lock lock(mutex);
		watching = nullptr;
	}
	bool pause(std::chrono::milliseconds time = reconnect_pause)
	{
		std::unique_lock lock(mutex);
		return !changed.wait_for(lock, time, [&] { return stopping; });
	}
	// Most nodes run no proxy, and gRPC would try to connect for ever. Returns false at a stop.
	bool await_socket()
	{
		for (int count = 0; !file_exists(socket); count = std::min(count + 1, quick_look_count))
			if (!pause(count < quick_look_count ? reconnect_pause : absent_socket_pause))
				return false;
		return true;
	}
};

std::shared_ptr<grpc::Channel> open_poller_channel(const std::string &socket)
{
	grpc::ChannelArguments arguments;
	// A restarted poller is back within a second; gRPC's own back-off would grow to two minutes.
	arguments.SetInt(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, 100);
	arguments.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, 500);
	arguments.SetInt(GRPC_ARG_MIN_RECONNECT_BACKOFF_MS, 100);
	arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
	arguments.SetInt(GRPC_ARG_HTTP2_BDP_PROBE, 0);
	arguments.SetInt(GRPC_ARG_HTTP2_STREAM_LOOKAHEAD_BYTES, dataplane::stream_window_bytes);
	return grpc::CreateCustomChannel("unix:" + socket, grpc::InsecureChannelCredentials(), arguments);
}

PollerClient::PollerClient(const std::string &socket) : state_(std::make_unique<State>())
{
	state_->socket = socket;
	state_->channel = open_poller_channel(socket);
	state_->stub = v1::Dataplane::NewStub(state_->channel);
}

PollerClient::~PollerClient()
{
	{
		const std::scoped_lock lock(state_->mutex);
		state_->stopping = true;
		if (state_->watching)
			state_->watching->TryCancel();
	}
	state_->changed.notify_all();
	if (state_->watcher.joinable())
		state_->watcher.join();
}

Result<v1::StatusReply> PollerClient::status()
{
	grpc::ClientContext context;
	context.set_deadline(std::chrono::system_clock::now() + status_timeout);
	v1::StatusReply reply;
	const grpc::Status status = state_->stub->Status(&context, v1::StatusRequest{}, &reply);
	if (status.ok())
		return reply;
	// A caller that polls for a starting poller need not wait for the back-off.
	if (status.error_code() == grpc::StatusCode::UNAVAILABLE && file_exists(state_->socket))
		grpc::experimental::ChannelResetConnectionBackoff(state_->channel.get());
	return error_of(status, state_->socket);
}

Result<> PollerClient::list_flows(const v1::ListFlowsRequest &question,
				  const std::function<bool(const v1::Flow &)> &take)
{
	grpc::ClientContext context;
	const auto stream = state_->stub->ListFlows(&context, question);
	const grpc::Status status = v1::read_stream(context, *stream, take);
	if (!status.ok())
		return error_of(status, state_->socket);
	return {};
}

void PollerClient::watch(std::function<dataplane::FlowEvents()> wanted, dataplane::TakeEvent take,
			 dataplane::IsWatched is_watched)
{
	state_->watcher = std::thread([state = state_.get(), wanted = std::move(wanted),
				       take = std::move(take), is_watched = std::move(is_watched)] {
		do
			state->watch_once([&](const v1::EventBatch &batch) {
				dataplane::for_each_event(batch, wanted(), take, is_watched);
			});
		while (state->pause());
	});
}

// It continues after the last batch that an earlier neuwerkd has taken.
void PollerClient::watch_batches(std::function<void(v1::EventBatch &)> take)
{
	state_->watcher = std::thread([state = state_.get(), take = std::move(take)] {
		EventPosition position(state->socket);
		const auto take_and_advance = [&](v1::EventBatch &batch) {
			take(batch);
			position.set(position.get() + batch.lost() + dataplane::count_of(batch));
		};
		do
			if (state->await_socket())
				state->watch_once(take_and_advance, &position);
		while (state->pause());
	});
}

} // namespace neuwerk::daemon
