// Implements the proxy's client with gRPC.
#include "features/service_plane/proxy_client.h"

#include "base/text.h"

#include "neuwerk/v1/dataplane.grpc.pb.h"
#include "neuwerk/v1/proxy.grpc.pb.h"

#include <grpcpp/grpcpp.h>

#include <thread>

namespace neuwerk::daemon {

namespace {

constexpr auto call_timeout = std::chrono::seconds(2);
constexpr int reconnect_ms = 100;

} // namespace

struct ProxyClient::Channel {
	std::string socket;
	std::unique_ptr<v1::Proxy::Stub> stub;
	std::unique_ptr<v1::Dataplane::Stub> flows;
	std::jthread watcher;

	template <typename Reply>
	Result<Reply> call(auto method, const auto &request)
	{
		grpc::ClientContext context;
		context.set_deadline(std::chrono::system_clock::now() + call_timeout);
		Reply reply;
		const grpc::Status status = ((*stub).*method)(&context, request, &reply);
		if (status.error_code() == grpc::StatusCode::INVALID_ARGUMENT)
			return fail(ErrorKind::invalid_argument, status.error_message());
		if (!status.ok())
			return fail(ErrorKind::unavailable,
				    text("neuwerk-proxy does not answer on ", socket));
		return reply;
	}

	void watch(const std::stop_token &stop, const std::function<void(v1::ProxyBatch &)> &take) const
	{
		grpc::ClientContext context;
		context.set_wait_for_ready(true);
		const std::stop_callback cancel(stop, [&] { context.TryCancel(); });
		const auto stream = stub->Watch(&context, {});
		for (v1::ProxyBatch batch; stream->Read(&batch);)
			take(batch);
		(void)stream->Finish();
	}
};

ProxyClient::ProxyClient(const std::string &socket) : channel_(std::make_unique<Channel>())
{
	grpc::ChannelArguments arguments;
	arguments.SetInt(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, reconnect_ms);
	arguments.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, reconnect_ms);
	arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
	channel_->socket = socket;
	const auto channel =
		grpc::CreateCustomChannel("unix:" + socket, grpc::InsecureChannelCredentials(), arguments);
	channel_->stub = v1::Proxy::NewStub(channel);
	channel_->flows = v1::Dataplane::NewStub(channel);
}

void ProxyClient::watch(const std::function<void(v1::ProxyBatch &)> &take)
{
	if (channel_->watcher.joinable())
		return;
	channel_->watcher = std::jthread([channel = channel_.get(), take](const std::stop_token &stop) {
		for (channel->watch(stop, take); !stop.stop_requested(); channel->watch(stop, take))
			std::this_thread::sleep_for(std::chrono::milliseconds(reconnect_ms));
	});
}

ProxyClient::~ProxyClient() = default;

Result<v1::ProxyStatus> ProxyClient::status()
{
	return channel_->call<v1::ProxyStatus>(&v1::Proxy::Stub::Status, v1::ProxyStatusRequest());
}

Result<v1::ProxyStatus> ProxyClient::configure(const v1::ProxySettings &settings)
{
	return channel_->call<v1::ProxyStatus>(&v1::Proxy::Stub::Configure, settings);
}

Result<v1::ProxyStatus> ProxyClient::set_blocks(const v1::ProxyBlocks &blocks)
{
	return channel_->call<v1::ProxyStatus>(&v1::Proxy::Stub::SetBlocks, blocks);
}

v1::AdmissionStatus ProxyClient::admission()
{
	grpc::ClientContext context;
	context.set_deadline(std::chrono::system_clock::now() + call_timeout);
	v1::StatusReply reply;
	(void)channel_->flows->Status(&context, {}, &reply);
	return reply.admission();
}

void ProxyClient::answer(const v1::ProxyAnswers &answers)
{
	(void)channel_->call<v1::ProxyAnswered>(&v1::Proxy::Stub::Answer, answers);
}

} // namespace neuwerk::daemon
