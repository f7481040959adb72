// Tests request forwarding over mutual TLS, as on the cluster listener.
#include "cluster/pki/certificate_service.h"

#include "cluster/raft/forwarding/peer_fixture.h"
#include "cluster/raft/forwarding/to_leader.h"
#include "cluster/pki/test_sanitizers.h"
#include "cluster/raft/transport/relay_fixture.h"

#include "neuwerk/v1/hop.grpc.pb.h"

#include <atomic>
#include <mutex>
#include <set>
#include <thread>

using namespace neuwerk;
using namespace neuwerk::cluster;

TEST_SUITE_BEGIN("forwarded requests" * doctest::skip(testing::is_under_tsan));

TEST_CASE("a request arrives with every field and the sender's node id, and so does the reply")
{
	ForwardedRequest seen;
	const ForwardingPeer member([&](const ForwardedRequest &request) {
		seen = request;
		return ForwardedReply{.status = 503,
				      .content_type = "application/json",
				      .headers = {{"Retry-After", "1"}, {"X-Odd", "\xff\x80"}},
				      .body = R"({"error":"no leader"})",
				      .stream = nullptr};
	});
	ForwardedRequest request = get("/api/v1/policy");
	request.method = "PUT";
	request.query = "a=%20b";
	request.headers = {{"Authorization", "Bearer x"}, {"X-Odd", "\xff"}, {"X-Odd", "2"}};
	request.body = "body";
	request.is_local = true;
	request.from = "not for me to say";
	const auto reply = member.pass(request);
	REQUIRE_MESSAGE(reply, reply.error().what);
	CHECK(reply->status == 503);
	CHECK(reply->content_type == "application/json");
	CHECK(reply->headers == ForwardedHeaders{{"Retry-After", "1"}, {"X-Odd", "\xff\x80"}});
	CHECK(reply->body == R"({"error":"no leader"})");
	CHECK_FALSE(reply->stream);
	CHECK(seen.method == "PUT");
	CHECK(seen.path == "/api/v1/policy");
	CHECK(seen.query == "a=%20b");
	CHECK(seen.headers == request.headers);
	CHECK(seen.body == "body");
	CHECK(seen.peer == "192.0.2.99");
	CHECK(seen.is_local);
	CHECK(seen.from == member.cluster.seed_id);
}

TEST_CASE("a request without a client's address comes from the node that passes it on")
{
	const ForwardingPeer member([](const ForwardedRequest &request) { return answer(request.peer); });
	ForwardedRequest request = get("/x");
	request.peer.clear();
	const auto reply = member.pass(request);
	REQUIRE_MESSAGE(reply, reply.error().what);
	CHECK(reply->body == "node " + member.cluster.seed_id);
}

TEST_CASE("a policy of 32 MiB goes there and comes back whole, several at once")
{
	const ForwardingPeer member([](const ForwardedRequest &request) { return answer(request.body); });
	ForwardedRequest request = get("/large");
	request.body.resize(std::size_t{32} << 20);
	for (std::size_t i = 0; i < request.body.size(); i++)
		request.body[i] = static_cast<char>(i * 7 + i / 4096);
	std::atomic<int> whole = 0;
	{
		std::vector<std::jthread> passing;
		for (int i = 0; i < 2; i++)
			passing.emplace_back([&] {
				const auto reply = member.pass(request);
				if (reply && reply->body == request.body)
					whole++;
			});
	}
	CHECK(whole == 2);
}

TEST_CASE("an invalid reply and a peer without the service are reported as errors of the peer")
{
	const ForwardingPeer odd([](const ForwardedRequest &) { return ForwardedReply{}; });
	const auto reply = odd.pass(get("/x"));
	REQUIRE_FALSE(reply);
	CHECK(reply.error().what == "forwarding: the peer's reply has the status 0");

	const auto other = make_certificate_service(nullptr); // anything but ours
	grpc::ServerBuilder builder;
	int port = 0;
	builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port);
	builder.RegisterService(other.get());
	const auto server = builder.BuildAndStart();
	const auto silent = forward(
		grpc::CreateChannel(text("127.0.0.1:", port), grpc::InsecureChannelCredentials()), get("/x"));
	REQUIRE_FALSE(silent);
	CHECK(silent.error().what == "forwarding: the peer answers no requests of other nodes");
}

TEST_CASE("what is too large is refused before anything is sent, and names its limit")
{
	std::atomic<bool> was_asked = false;
	const ForwardingPeer member([&](const ForwardedRequest &) {
		was_asked = true;
		return answer("");
	});
	ForwardedRequest request = get("/large");
	request.body.resize(forwarding_request_bytes);
	const auto body = member.pass(request);
	REQUIRE_FALSE(body);
	CHECK(body.error().kind == ErrorKind::invalid_argument);
	CHECK(body.error().what.contains(std::to_string(forwarding_request_bytes)));
	request.body.clear();
	request.headers = {{"X-Long", std::string(forwarding_head_bytes, 'x')}};
	CHECK(member.pass(request).error().kind == ErrorKind::invalid_argument);
	CHECK_FALSE(was_asked);
}

TEST_CASE("a reply timeout is a 504, and a request to an absent peer counts as not executed")
{
	std::atomic<bool> may_end = false;
	const ForwardingPeer member([&](const ForwardedRequest &) {
		await([&] { return may_end.load(); });
		return answer("late");
	});
	const auto late = member.pass(get("/slow"), {.head = soon});
	REQUIRE_MESSAGE(late, late.error().what);
	CHECK(late->status == 504);
	CHECK(late->body.contains("20 ms"));
	may_end = true;

	const auto nobody =
		forward(grpc::CreateChannel("127.0.0.1:1", grpc::InsecureChannelCredentials()), get("/x"));
	REQUIRE_FALSE(nobody);
	CHECK(nobody.error().kind == ErrorKind::conflict);
}

TEST_CASE("a cancelled call ends at once; its outcome is unknown only if the request was complete")
{
	const ForwardingWatch at_once = [](const std::function<void()> &give_up) {
		give_up();
		return nullptr;
	};
	std::atomic<bool> is_there = false, may_end = false;
	ForwardingPeer member([&](const ForwardedRequest &) {
		is_there = true;
		await([&] { return may_end.load(); });
		return answer("late");
	});
	const auto unsent = forward_watched(member.channel, get("/x"), {}, at_once);
	REQUIRE_FALSE(unsent);
	CHECK(unsent.error().kind == ErrorKind::conflict);

	// A paused node: its kernel accepts the connection, but the process does not answer.
	Relay relay(static_cast<std::uint16_t>(member.port));
	relay.stall(true);
	std::jthread giving_up;
	const ForwardingWatch once_connected = [&](const std::function<void()> &give_up) {
		giving_up = std::jthread([&relay, give_up] {
			await([&] { return relay.connections() > 0; });
			give_up();
		});
		return nullptr;
	};
	const auto unconnected = forward_watched(member.connect_to(relay.port()), get("/x"),
						 {.connect = std::chrono::hours(1)}, once_connected);
	giving_up.join();
	REQUIRE_FALSE(unconnected);
	CHECK(unconnected.error().kind == ErrorKind::conflict);
	CHECK_FALSE(is_there);

	const ForwardingWatch once_there = [&](const std::function<void()> &give_up) {
		giving_up = std::jthread([&is_there, give_up] {
			await([&] { return is_there.load(); });
			give_up();
		});
		return nullptr;
	};
	const auto unknown = forward_watched(member.channel, get("/x"), {}, once_there);
	may_end = true;
	REQUIRE_FALSE(unknown);
	CHECK(unknown.error().kind == ErrorKind::unavailable);
}

// As when a member renews its certificate.
TEST_CASE("while listeners are replaced, each request is answered once, or is not executed and retried")
{
	constexpr int replacement_count = 20, passing_count = 2;
	std::atomic<int> handled = 0, answered = 0, lost = 0;
	std::atomic<bool> is_over = false;
	ForwardingPeer member([&](const ForwardedRequest &) {
		handled++;
		return answer("");
	});
	{
		std::vector<std::jthread> passing;
		for (int i = 0; i < passing_count; i++)
			passing.emplace_back([&] {
				while (!is_over) {
					const auto reply = forward(member.connect(), get("/x"));
					if (reply)
						answered++;
					else if (reply.error().kind != ErrorKind::conflict) {
						lost++;
						MESSAGE(reply.error().what);
					}
				}
			});
		for (int i = 0; i < replacement_count; i++) {
			await([&, before = answered.load()] { return answered > before + 2 || lost > 0; });
			auto next = member.listen();
			member.server->Shutdown(std::chrono::system_clock::now() + std::chrono::seconds(5));
			member.server = std::move(next);
		}
		is_over = true;
	}
	CHECK(lost == 0);
	CHECK(handled == answered);
}

TEST_CASE("a peer that does not acknowledge a call never gets the complete request")
{
	struct Silent final : v1::Hop::Service {
		std::atomic<bool> has_whole = false;

		grpc::Status
		Pass(grpc::ServerContext *,
		     grpc::ServerReaderWriter<v1::HopReplyPiece, v1::HopRequestPiece> *pieces) override
		{
			v1::HopRequestPiece piece;
			std::size_t announced = 0, received = 0;
			while (pieces->Read(&piece)) {
				if (piece.has_head())
					announced = piece.head().body_bytes();
				received += piece.data().size();
				if (received == announced)
					has_whole = true;
			}
			return grpc::Status::CANCELLED;
		}
	} silent;
	grpc::ServerBuilder builder;
	int port = 0;
	builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port);
	builder.RegisterService(&silent);
	const auto server = builder.BuildAndStart();
	const auto channel =
		grpc::CreateChannel(text("127.0.0.1:", port), grpc::InsecureChannelCredentials());
	ForwardedRequest request = get("/x");
	for (const std::size_t body_bytes : {std::size_t{0}, std::size_t{1}, 2 * forwarding_chunk_bytes}) {
		request.body.resize(body_bytes);
		const auto reply = forward(channel, request, {.head = soon});
		REQUIRE_MESSAGE(reply, reply.error().what);
		CHECK(reply->status == 504);
	}
	server->Shutdown(std::chrono::system_clock::now()); // returns when what was read has been counted
	CHECK_FALSE(silent.has_whole);
}

TEST_CASE("wherever a connection is cut, a request that is reported as not executed never runs")
{
	constexpr std::uint64_t step_bytes = 64;
	std::mutex mutex;
	std::set<std::string> done;
	ForwardingPeer member([&](const ForwardedRequest &request) {
		const std::scoped_lock lock(mutex);
		done.insert(request.path);
		return answer("");
	});
	Relay relay(static_cast<std::uint16_t>(member.port));
	REQUIRE(forward(member.connect_to(relay.port()), get("/uncut")));
	const std::uint64_t uncut_bytes = relay.bytes();
	std::vector<std::string> left_alone;
	for (std::uint64_t at = 1; at < uncut_bytes; at += step_bytes) {
		const std::string path = text("/cut-after-", at);
		relay.cut_once_after(relay.bytes() + at);
		const auto reply = forward(member.connect_to(relay.port()), get(path));
		if (!reply && reply.error().kind == ErrorKind::conflict)
			left_alone.push_back(path);
	}
	member.stop();
	CHECK_FALSE(left_alone.empty());
	for (const std::string &path : left_alone)
		CHECK_MESSAGE(!done.contains(path), path);
}

TEST_CASE("neither a removed node nor a peer without a certificate can forward requests")
{
	std::atomic<bool> was_asked = false;
	ForwardingPeer member([&](const ForwardedRequest &) {
		was_asked = true;
		return answer("");
	});
	member.may = false;
	const auto refused = member.pass(get("/x"));
	REQUIRE_FALSE(refused);
	CHECK(refused.error().kind == ErrorKind::unavailable);
	CHECK(refused.error().what.contains("revoked"));

	member.may = true;
	grpc::ServerBuilder builder;
	int port = 0;
	builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port);
	builder.RegisterService(member.service.get());
	const auto plain = builder.BuildAndStart();
	CHECK_FALSE(forward(grpc::CreateChannel(text("127.0.0.1:", port), grpc::InsecureChannelCredentials()),
			    get("/x")));
	CHECK_FALSE(was_asked);
}

TEST_CASE("a request that is cut off, too long or without a head never reaches the handler")
{
	std::atomic<bool> was_asked = false;
	const ForwardingPeer member([&](const ForwardedRequest &) {
		was_asked = true;
		return answer("");
	});
	const auto stub = v1::Hop::NewStub(member.channel);
	const auto ended_with = [&](std::size_t announced, const std::string &sent, bool has_head) {
		grpc::ClientContext context;
		const auto pieces = stub->Pass(&context);
		v1::HopRequestPiece piece;
		if (has_head)
			piece.mutable_head()->set_body_bytes(announced);
		piece.set_data(sent);
		pieces->Write(piece);
		pieces->WritesDone();
		v1::HopReplyPiece reply;
		while (pieces->Read(&reply)) {
		}
		return pieces->Finish();
	};
	const auto refused = grpc::StatusCode::INVALID_ARGUMENT;
	CHECK(ended_with(2, "x", true).error_code() == refused);
	CHECK(ended_with(1, "xy", true).error_code() == refused);
	CHECK(ended_with(forwarding_request_bytes, "x", true).error_code() == refused);
	CHECK(ended_with(forwarding_chunk_bytes + 1, std::string(forwarding_chunk_bytes + 1, 'x'), true)
		      .error_code() == refused);
	CHECK(ended_with(0, "", false).error_message() == "forwarding: the request has no head");
	CHECK_FALSE(was_asked);
	CHECK(ended_with(1, "x", true).ok());
	CHECK(was_asked);
}

TEST_CASE("a request is complete once the announced bytes have arrived, even if the stream stays open")
{
	const ForwardingPeer member([](const ForwardedRequest &request) { return answer(request.body); });
	grpc::ClientContext context;
	const auto stub = v1::Hop::NewStub(member.channel);
	const auto pieces = stub->Pass(&context);
	v1::HopRequestPiece piece;
	piece.mutable_head()->set_body_bytes(2);
	piece.set_data("x");
	REQUIRE(pieces->Write(piece));
	piece.clear_head();
	REQUIRE(pieces->Write(piece));
	v1::HopReplyPiece reply;
	REQUIRE(pieces->Read(&reply));
	CHECK(reply.head().body_bytes() == 2);
	context.TryCancel();
	(void)pieces->Finish();
}

TEST_CASE("a peer that stops in the middle of its request is not waited for longer than for a reply")
{
	std::atomic<bool> was_asked = false;
	ForwardingPeer member(
		[&](const ForwardedRequest &) {
			was_asked = true;
			return answer("");
		},
		{.head = soon});
	grpc::ClientContext context;
	const auto stub = v1::Hop::NewStub(member.channel);
	const auto pieces = stub->Pass(&context);
	v1::HopRequestPiece piece;
	piece.mutable_head()->set_body_bytes(1);
	REQUIRE(pieces->Write(piece));
	CHECK_FALSE(pieces->Finish().ok());
	member.stop();
	CHECK_FALSE(was_asked);
}

TEST_SUITE_END();
