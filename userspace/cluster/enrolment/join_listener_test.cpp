// Tests enrolment over sockets: the listener serves only Join, and knows the caller's address.
#include "cluster/enrolment/join_listener.h"

#include "cluster/enrolment/enrolment_fixture.h"
#include "cluster/enrolment/join_client.h"
#include "cluster/enrolment/join_messages.h"
#include "cluster/pki/test_sanitizers.h"

#include "neuwerk/v1/join.grpc.pb.h"

#include <grpcpp/grpcpp.h>

using namespace neuwerk;
using namespace neuwerk::cluster;

namespace {

// A cluster behind its listener on a port of the kernel's choice.
struct Listening {
	TestCluster cluster;
	std::string last_source;
	std::unique_ptr<JoinListener> listener = open();

	std::unique_ptr<JoinListener> open()
	{
		auto opened = JoinListener::open(
			"127.0.0.1:0", [this](const JoinRequest &request, const std::string &source) {
				last_source = source;
				return cluster.server->answer(request, source, cluster.now);
			});
		REQUIRE(opened);
		return std::move(*opened);
	}
	[[nodiscard]] std::string address() const
	{
		return text("127.0.0.1:", listener->port());
	}
};

} // namespace

TEST_SUITE_BEGIN("join listener" * doctest::skip(testing::is_under_tsan));

TEST_CASE("a joiner enrols over TCP, and its address is known")
{
	Listening listening;
	const Joiner joiner = TestCluster::joiner();
	const auto enrolment = enrol(joiner, {listening.address()},
				     {.call = call_join,
				      .wait = [](std::chrono::milliseconds) { return false; },
				      .now_ms = [] { return test_now_ms; },
				      .random_permille = [] { return 0u; },
				      .report = [](std::string_view line) { MESSAGE(std::string(line)); }});
	REQUIRE(enrolment);
	CHECK(enrolment->cluster_id == listening.cluster.founding->cluster_id);
	CHECK(listening.last_source == "127.0.0.1");
	CHECK(listening.cluster.node(joiner.node_id).status == NodeStatus::pending);
}

TEST_CASE("every status of a refusal arrives as it was sent")
{
	for (const JoinStatus status :
	     {JoinStatus::invalid_argument, JoinStatus::unauthenticated, JoinStatus::permission_denied,
	      JoinStatus::already_exists, JoinStatus::failed_precondition, JoinStatus::resource_exhausted,
	      JoinStatus::unavailable, JoinStatus::internal}) {
		const auto listener =
			JoinListener::open("127.0.0.1:0", [status](const JoinRequest &, const std::string &) {
				return JoinAnswer(std::unexpected(JoinRefusal{status, "the reason"}));
			});
		REQUIRE(listener);
		const auto answer = call_join(text("127.0.0.1:", (*listener)->port()), {});
		REQUIRE_FALSE(answer);
		CHECK(answer.error().status == status);
		CHECK(answer.error().what == "the reason");
	}
}

TEST_CASE("an address without a listener is unavailable")
{
	std::string address;
	{
		const Listening gone;
		address = gone.address();
	}
	const auto answer = call_join(address, {});
	REQUIRE_FALSE(answer);
	CHECK(answer.error().status == JoinStatus::unavailable);
	CHECK(answer.error().what.contains(address));
}

TEST_CASE("nothing but Join answers on the join listener, and no message beyond the limit is read")
{
	Listening listening;
	const auto channel = grpc::CreateChannel(listening.address(), grpc::InsecureChannelCredentials());
	grpc::ClientContext forwarding;
	v1::JoinReply reply;
	CHECK(v1::JoinForwarding::NewStub(channel)->Forward(&forwarding, {}, &reply).error_code() ==
	      grpc::StatusCode::UNIMPLEMENTED);

	v1::JoinRequest large;
	large.set_csr(std::string(join_message_limit_bytes, 'x'));
	grpc::ClientContext joining;
	CHECK(v1::Join::NewStub(channel)->Join(&joining, large, &reply).error_code() ==
	      grpc::StatusCode::RESOURCE_EXHAUSTED);
	CHECK(listening.last_source.empty());
}

TEST_CASE("a port in use is an error that names it")
{
	const Listening first;
	const auto second = JoinListener::open(first.address(), nullptr);
	REQUIRE_FALSE(second);
	CHECK(second.error().kind == ErrorKind::unavailable);
	CHECK(second.error().what.contains(first.address()));
}

TEST_CASE("a follower's request reaches the leader with the joiner's address, if the follower may")
{
	TestCluster cluster;
	std::string seen_source;
	bool may = true;
	const auto service = make_join_forwarding(
		[&](const JoinRequest &request, const std::string &source) {
			seen_source = source;
			return cluster.server->answer_forwarded(request, source, cluster.now);
		},
		[&](const std::string &) -> Result<> {
			if (!may)
				return fail(ErrorKind::forbidden, "not a voter");
			return {};
		});
	grpc::ServerBuilder builder;
	int port = 0;
	builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port);
	builder.RegisterService(service.get());
	const auto server = builder.BuildAndStart();
	REQUIRE(server);
	const auto channel =
		grpc::CreateChannel(text("127.0.0.1:", port), grpc::InsecureChannelCredentials());

	const Joiner joiner = TestCluster::joiner();
	const auto attempt = cluster.attempt(joiner);
	const auto answer = forward_join(channel, attempt.request(), "192.0.2.2");
	REQUIRE(answer);
	CHECK(attempt.finish(joiner, *answer, test_now_ms));
	CHECK(seen_source == "192.0.2.2");

	may = false;
	const auto refused = forward_join(channel, cluster.attempt(joiner).request(), "192.0.2.2");
	REQUIRE_FALSE(refused);
	CHECK(refused.error().status == JoinStatus::unavailable); // Another seed can still enrol the node.
	CHECK(refused.error().what.starts_with("the cluster refuses this seed"));
}

TEST_CASE("gRPC's names of peers are reduced to their addresses")
{
	CHECK(source_of_peer("ipv4:192.0.2.7:40000") == "192.0.2.7");
	CHECK(source_of_peer("ipv6:%5B2001:db8::7%5D:40000") == "2001:db8::7");
	CHECK(source_of_peer("ipv6:[::1]:40000") == "::1");
	CHECK(source_of_peer("unix:") == "unix:");
}

TEST_CASE("every field of a request survives the protobuf round trip")
{
	const TestCluster cluster;
	const JoinRequest request = cluster.attempt(TestCluster::joiner()).request();
	const JoinRequest read = request_of(message_of(request));
	CHECK(join_message_of(read) == join_message_of(request));
	CHECK(read.psk_hmac == request.psk_hmac);
}

TEST_SUITE_END();
