// Makes the gRPC calls. Each call uses a new channel, so it never waits for an earlier channel's backoff.
#include "cluster/enrolment/join_client.h"

#include "base/text.h"
#include "cluster/enrolment/join_messages.h"

#include "neuwerk/v1/join.grpc.pb.h"

#include <grpcpp/grpcpp.h>

namespace neuwerk::cluster {

namespace {

using Deadline = std::chrono::system_clock::time_point;

// False: refused, or silent until the deadline.
bool is_connected(grpc::Channel &channel, Deadline deadline)
{
	for (;;) {
		const grpc_connectivity_state state = channel.GetState(true);
		if (state == GRPC_CHANNEL_READY)
			return true;
		if (state == GRPC_CHANNEL_TRANSIENT_FAILURE || state == GRPC_CHANNEL_SHUTDOWN)
			return false;
		if (!channel.WaitForStateChange(state, deadline))
			return false;
	}
}

} // namespace

JoinAnswer call_join(const std::string &address, const JoinRequest &request)
{
	grpc::ChannelArguments arguments;
	arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
	arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0); // nodes are reached directly
	arguments.SetMaxReceiveMessageSize(join_message_limit_bytes);
	const auto channel =
		grpc::CreateCustomChannel(address, grpc::InsecureChannelCredentials(), arguments);
	if (!is_connected(*channel, std::chrono::system_clock::now() + join_connect_timeout))
		return std::unexpected(
			JoinRefusal{JoinStatus::unavailable, text("no connection to ", address, " within ",
								  join_connect_timeout.count(), " ms")});
	grpc::ClientContext context;
	context.set_deadline(std::chrono::system_clock::now() + join_call_timeout);
	v1::JoinReply reply;
	const auto status = v1::Join::NewStub(channel)->Join(&context, message_of(request), &reply);
	return answer_of(status, reply);
}

JoinAnswer forward_join(const std::shared_ptr<grpc::ChannelInterface> &leader, const JoinRequest &request,
			const std::string &source)
{
	grpc::ClientContext context;
	context.set_deadline(std::chrono::system_clock::now() + join_call_timeout);
	v1::ForwardedJoin forwarded;
	*forwarded.mutable_request() = message_of(request);
	forwarded.set_source(source);
	v1::JoinReply reply;
	const auto status = v1::JoinForwarding::NewStub(leader)->Forward(&context, forwarded, &reply);
	if (context.GetServerTrailingMetadata().contains(forwarder_refused_trailer))
		return std::unexpected(
			JoinRefusal{JoinStatus::unavailable,
				    text("the cluster refuses this seed: ", status.error_message())});
	return answer_of(status, reply);
}

} // namespace neuwerk::cluster
