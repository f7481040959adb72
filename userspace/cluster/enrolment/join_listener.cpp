// Implements both services on gRPC's synchronous server.
#include "cluster/enrolment/join_listener.h"

#include "base/text.h"
#include "cluster/enrolment/join_messages.h"
#include "cluster/pki/grpc_answers.h"

#include "neuwerk/v1/join.grpc.pb.h"

#include <grpcpp/grpcpp.h>
#include <grpcpp/resource_quota.h>

namespace neuwerk::cluster {

namespace {

constexpr int streams_per_connection_limit_count = 4;

grpc::Status respond(const JoinAnswer &answer, v1::JoinReply &reply)
{
	if (!answer)
		return status_of(answer.error());
	fill(reply, *answer);
	return grpc::Status::OK;
}

class JoinService final : public v1::Join::Service {
public:
	explicit JoinService(JoinHandler handler) : handler_(std::move(handler)) {}

	grpc::Status Join(grpc::ServerContext *context, const v1::JoinRequest *request,
			  v1::JoinReply *reply) override
	{
		return respond(handler_(request_of(*request), source_of_peer(context->peer())), *reply);
	}

private:
	const JoinHandler handler_;
};

class ForwardingService final : public v1::JoinForwarding::Service {
public:
	ForwardingService(JoinHandler handler, std::function<Result<>(const std::string &)> authorise)
	    : handler_(std::move(handler)), authorise_(std::move(authorise))
	{
	}

	grpc::Status Forward(grpc::ServerContext *context, const v1::ForwardedJoin *forwarded,
			     v1::JoinReply *reply) override
	{
		if (auto authorised = authorise_(peer_certificate_of(*context)); !authorised) {
			context->AddTrailingMetadata(forwarder_refused_trailer, "1");
			return status_of(authorised.error());
		}
		return respond(handler_(request_of(forwarded->request()), forwarded->source()), *reply);
	}

private:
	const JoinHandler handler_;
	const std::function<Result<>(const std::string &)> authorise_;
};

} // namespace

std::string source_of_peer(const std::string &peer)
{
	const std::size_t scheme = peer.find(':');
	const std::size_t port = peer.rfind(':');
	if (scheme == std::string::npos || port == scheme)
		return peer;
	std::string host = peer.substr(scheme + 1, port - scheme - 1);
	for (const std::string_view bracket : {"%5B", "%5D", "[", "]"})
		if (const std::size_t at = host.find(bracket); at != std::string::npos)
			host.erase(at, bracket.size());
	return host;
}

struct JoinListener::State {
	JoinService service;
	std::unique_ptr<grpc::Server> server;
	int port = 0;

	explicit State(JoinHandler handler) : service(std::move(handler)) {}
};

JoinListener::JoinListener(std::unique_ptr<State> state) : state_(std::move(state)) {}

JoinListener::~JoinListener()
{
	state_->server->Shutdown(std::chrono::system_clock::now() + join_stop_timeout);
}

Result<std::unique_ptr<JoinListener>> JoinListener::open(const std::string &bind, JoinHandler handler)
{
	auto state = std::make_unique<State>(std::move(handler));
	grpc::ResourceQuota quota("join listener");
	quota.Resize(join_memory_limit_bytes).SetMaxThreads(join_thread_limit_count);
	grpc::ServerBuilder builder;
	builder.SetResourceQuota(quota);
	builder.SetMaxReceiveMessageSize(join_message_limit_bytes);
	builder.SetSyncServerOption(grpc::ServerBuilder::NUM_CQS, 1);
	builder.SetSyncServerOption(grpc::ServerBuilder::MAX_POLLERS, 1);
	// With SO_REUSEPORT, a second process could share the port and take some of the requests.
	builder.AddChannelArgument(GRPC_ARG_ALLOW_REUSEPORT, 0);
	builder.AddChannelArgument(GRPC_ARG_MAX_CONCURRENT_STREAMS, streams_per_connection_limit_count);
	builder.AddChannelArgument(GRPC_ARG_MAX_CONNECTION_IDLE_MS,
				   static_cast<int>(join_idle_limit.count()));
	builder.AddListeningPort(bind, grpc::InsecureServerCredentials(), &state->port);
	builder.RegisterService(&state->service);
	state->server = builder.BuildAndStart();
	if (!state->server || state->port == 0)
		return fail(ErrorKind::unavailable,
			    text("join listener: cannot listen on ", bind,
				 ": the port is in use, or the address is not one of this machine"));
	return std::unique_ptr<JoinListener>(new JoinListener(std::move(state)));
}

std::uint16_t JoinListener::port() const
{
	return static_cast<std::uint16_t>(state_->port);
}

std::shared_ptr<grpc::Service> make_join_forwarding(JoinHandler handler,
						    std::function<Result<>(const std::string &)> authorise)
{
	return std::make_shared<ForwardingService>(std::move(handler), std::move(authorise));
}

} // namespace neuwerk::cluster
