// Whom the cluster listener of a real member serves: every service of it judges the role in the caller's
// certificate.
#include "cluster/raft/member_fixture.h"

#include "cluster/enrolment/join_attempt.h"
#include "cluster/enrolment/join_messages.h"

#include "neuwerk/v1/hop.grpc.pb.h"
#include "neuwerk/v1/join.grpc.pb.h"
#include "neuwerk/v1/raft.grpc.pb.h"

#include <grpcpp/grpcpp.h>

#include <memory>
#include <string>

using namespace neuwerk;
using namespace neuwerk::cluster;

namespace {

using Channel = std::shared_ptr<grpc::Channel>;

// Sends one message and reads until the other side ends the stream. It hears that no more will come only
// after its first answer: whoever hears that earlier may end without one.
template <typename Answer, typename Stream, typename Message>
grpc::Status converse(Stream &stream, const Message &message)
{
	Answer answer;
	stream.Write(message);
	if (stream.Read(&answer))
		stream.WritesDone();
	while (stream.Read(&answer)) {
	}
	return stream.Finish();
}

// A member, and callers that have its own key and name and a certificate by the CA of its cluster: nothing
// but the role can be what one of them is refused for.
struct Listening : Lab {
	TlsFiles tls;

	Listening()
	{
		must_start(1);
		tls = load_tls(files, directory + "/1/cluster/tls").value().value();
	}
	Channel caller(Role role)
	{
		Member &member = *members[1];
		const MemberIdentity &self = member.identity();
		const auto authority =
			open_authority(*leader_records_of(member.store()), [&] { return member.root_key(); });
		REQUIRE(authority);
		const auto certificate = certify_node(
			authority->ca, {self.cluster_id, self.node_id, role, self.epoch}, {"127.0.0.1"},
			crypto::public_key_of(tls.key_pem).value(), std::time(nullptr));
		REQUIRE(certificate);
		grpc::ChannelArguments arguments;
		arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
		return grpc::CreateCustomChannel(
			format_endpoint(member.endpoint()),
			grpc::SslCredentials({tls.ca_pem, tls.key_pem, *certificate}), arguments);
	}

	static grpc::Status pass_request(const Channel &channel)
	{
		grpc::ClientContext context;
		v1::HopRequestPiece request;
		request.mutable_head()->set_method("POST");
		request.mutable_head()->set_path("/api/v1/local/tokens");
		request.mutable_head()->set_is_local(true);
		const auto stream = v1::Hop::NewStub(channel)->Pass(&context);
		stream->Write(request);
		stream->WritesDone();
		v1::HopReplyPiece reply;
		while (stream->Read(&reply)) {
		}
		return stream->Finish();
	}
	grpc::Status forward_join(const Channel &channel)
	{
		const std::string path = directory + "/1/bootstrap-token";
		std::filesystem::remove(path);
		std::ofstream(path) << R"({"tokens":[{"kid":"planes","roles":["data_plane"],"token":"hex:)"
				    << std::string(64, '8') << R"("}]})";
		std::filesystem::permissions(path, std::filesystem::perms::owner_read);
		const auto tokens = load_bootstrap_tokens(files, path);
		REQUIRE(tokens);
		const auto attempt = JoinAttempt::begin(
			{.node_id = crypto::random_uuid(),
			 .incarnation = 1,
			 .instance_id = crypto::random_uuid(),
			 .endpoint = "192.0.2.2:9600",
			 .role = Role::data_plane, // no voter that the member would wait for
			 .key_pem = crypto::generate_private_key(crypto::KeyType::p256),
			 .token = tokens->tokens.at(0)},
			std::time(nullptr) * std::int64_t{1000});
		REQUIRE(attempt);
		grpc::ClientContext context;
		v1::ForwardedJoin forwarded;
		*forwarded.mutable_request() = message_of(attempt->request());
		forwarded.set_source("192.0.2.2");
		v1::JoinReply reply;
		return v1::JoinForwarding::NewStub(channel)->Forward(&context, forwarded, &reply);
	}
	grpc::Status renew(const Channel &channel) const
	{
		grpc::ClientContext context;
		v1::RenewRequest request;
		request.set_csr(crypto::create_request(tls.key_pem, {"127.0.0.1"}).value());
		v1::RenewReply reply;
		return v1::NodeCertificates::NewStub(channel)->Renew(&context, request, &reply);
	}
	v1::RaftHello hello()
	{
		const MemberIdentity &self = members[1]->identity();
		v1::RaftHello hello;
		hello.set_protocol_version(TransportOptions().protocol_version);
		hello.set_feature_level(TransportOptions().feature_level);
		hello.set_cluster_id(self.cluster_id);
		hello.set_from(self.raft_id);
		hello.set_to(self.raft_id);
		return hello;
	}
	grpc::Status exchange(const Channel &channel)
	{
		grpc::ClientContext context;
		v1::RaftFrame frame;
		*frame.mutable_hello() = hello();
		return converse<v1::RaftFrame>(*v1::RaftTransport::NewStub(channel)->Exchange(&context),
					       frame);
	}
	grpc::Status install_image(const Channel &channel)
	{
		grpc::ClientContext context;
		v1::ImageChunk chunk;
		*chunk.mutable_head()->mutable_hello() = hello();
		return converse<v1::ImageProgress>(
			*v1::RaftTransport::NewStub(channel)->InstallImage(&context), chunk);
	}
};

} // namespace

TEST_SUITE_BEGIN("members" * doctest::skip(testing::is_under_tsan));

TEST_CASE("a data plane is refused by every service of the cluster listener, and a voter by none")
{
	Listening member;
	const Channel data_plane = member.caller(Role::data_plane), voter = member.caller(Role::voter);
	const auto check = [&](const char *service, const auto &call,
			       grpc::StatusCode to_voter = grpc::StatusCode::OK) {
		CAPTURE(service);
		const grpc::Status refused = call(data_plane);
		CHECK(refused.error_code() == grpc::StatusCode::PERMISSION_DENIED);
		CHECK(refused.error_message() ==
		      "peer certificate: of a data_plane, only voters may speak here");
		grpc::Status served;
		Lab::await([&] { // A renewal must be retried if the member updates its own record meanwhile.
			served = call(voter);
			return served.error_code() != grpc::StatusCode::UNAVAILABLE;
		});
		CAPTURE(served.error_message());
		CHECK(served.error_code() == to_voter);
	};
	check("requests to the API", [](const Channel &to) { return Listening::pass_request(to); });
	check("joins", [&](const Channel &to) { return member.forward_join(to); });
	check("certificates", [&](const Channel &to) { return member.renew(to); });
	check("consensus messages", [&](const Channel &to) { return member.exchange(to); });
	// It is let in, and has no snapshot to offer.
	check(
		"images", [&](const Channel &to) { return member.install_image(to); },
		grpc::StatusCode::INVALID_ARGUMENT);
}

TEST_SUITE_END();
