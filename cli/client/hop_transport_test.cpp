// Tests the cluster listener transport against a server with scripted responses.
#include "client/hop_transport.h"

#include "base/temporary_directory.h"

#include <doctest/doctest.h>

#include <grpcpp/grpcpp.h>
#include <neuwerk/v1/hop.grpc.pb.h>

#include <cstdlib>
#include <deque>
#include <string>
#include <vector>

using namespace neuwerk;
using namespace neuwerk::cli;

namespace {

struct ScriptedReply {
	grpc::Status status;
	v1::HopReplyHead head;
	std::vector<std::string> chunks;
};

ScriptedReply answer(int status, const std::vector<std::string> &chunks, std::uint64_t body_bytes)
{
	ScriptedReply answer;
	answer.head.set_status(static_cast<std::uint32_t>(status));
	answer.head.set_body_bytes(body_bytes);
	auto *header = answer.head.add_headers();
	header->set_name("x-cluster-index");
	header->set_value("7");
	answer.chunks = chunks;
	return answer;
}

ScriptedReply answer(int status, const std::string &body)
{
	return answer(status, {body}, body.size());
}

ScriptedReply refusal(grpc::StatusCode code, const std::string &why)
{
	return {.status = {code, why}, .head = {}, .chunks = {}};
}

// Records the requests. They arrive one at a time, each on its own thread.
class Member final : public v1::Hop::Service {
public:
	std::deque<ScriptedReply> answers;
	std::vector<v1::HopRequestHead> heads;
	std::string body;
	int port = 0;

	explicit Member(const std::shared_ptr<grpc::ServerCredentials> &credentials =
				grpc::InsecureServerCredentials())
	{
		grpc::ServerBuilder builder;
		builder.AddListeningPort("127.0.0.1:0", credentials, &port);
		builder.RegisterService(this);
		server_ = builder.BuildAndStart();
	}
	~Member() override
	{
		server_->Shutdown();
	}
	[[nodiscard]] std::string endpoint() const
	{
		return "127.0.0.1:" + std::to_string(port);
	}
	[[nodiscard]] std::unique_ptr<Transport> transport() const
	{
		const Dial dial =
			[](const std::string &to) -> Result<std::shared_ptr<grpc::ChannelInterface>> {
			return grpc::CreateChannel(to, grpc::InsecureChannelCredentials());
		};
		return hop_transport({.target = {.cluster = endpoint()}, .debug = {}, .progress = {}}, dial);
	}

private:
	grpc::Status Pass(grpc::ServerContext *,
			  grpc::ServerReaderWriter<v1::HopReplyPiece, v1::HopRequestPiece> *stream) override
	{
		v1::HopRequestPiece chunk;
		body.clear();
		while (stream->Read(&chunk)) {
			if (chunk.has_head())
				heads.push_back(chunk.head());
			body += chunk.data();
		}
		const ScriptedReply answer = answers.front();
		answers.pop_front();
		if (!answer.status.ok())
			return answer.status;
		v1::HopReplyPiece reply;
		*reply.mutable_head() = answer.head;
		stream->Write(reply);
		for (const std::string &data : answer.chunks) {
			reply.Clear();
			reply.set_data(data);
			stream->Write(reply);
		}
		return grpc::Status::OK;
	}
	std::unique_ptr<grpc::Server> server_;
};

// A key, and a certificate of `names` that is its own CA.
void make_tls(const std::string &directory, const std::string &names = "IP:127.0.0.1")
{
	const std::string command =
		"mkdir -p " + directory + " && cd " + directory +
		" && openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=node"
		" -addext subjectAltName=" +
		names +
		" -keyout node.key -out node.crt 2>openssl.log"
		" && cp node.crt ca.crt";
	REQUIRE(std::system(command.c_str()) == 0);
}

std::shared_ptr<grpc::ServerCredentials> credentials_in(Files &files, const std::string &directory)
{
	const auto content = [&](const char *name) { return files.read(directory + name).value_or(""); };
	grpc::SslServerCredentialsOptions tls(GRPC_SSL_REQUEST_AND_REQUIRE_CLIENT_CERTIFICATE_AND_VERIFY);
	tls.pem_root_certs = content("/ca.crt");
	tls.pem_key_cert_pairs.push_back({content("/node.key"), content("/node.crt")});
	return grpc::SslServerCredentials(tls);
}

} // namespace

TEST_CASE("the client presents the local certificate, and refuses a node of another cluster")
{
	const TemporaryDirectory directory;
	SystemFiles files;
	make_tls(directory / "ours");
	make_tls(directory / "others");
	Member member(credentials_in(files, directory / "ours"));
	member.answers = {answer(200, "ours")};
	const auto ask = [&](const char *directory_name) {
		return hop_transport({.target = {.cluster = member.endpoint()}, .debug = {}, .progress = {}},
				     dial_by_tls(files, directory / directory_name))
			->exchange({.path = "/x"});
	};
	const auto response = ask("ours");
	if (!response)
		FAIL(response.error().what);
	CHECK(response->body == "ours");
	const auto refused = ask("others");
	REQUIRE_FALSE(refused);
	CHECK(refused.error().kind == ErrorKind::unavailable);
	CHECK(refused.error().what.contains("belongs to another cluster"));
	CHECK(member.heads.size() == 1);
}

TEST_CASE("a member is reached by the name or the address that its certificate has, and by no other")
{
	const TemporaryDirectory directory;
	SystemFiles files;
	make_tls(directory / "tls", "DNS:localhost,IP:::ffff:127.0.0.1");
	Member member(credentials_in(files, directory / "tls"));
	const auto ask = [&](const std::string &host) {
		return hop_transport({.target = {.cluster = host + ':' + std::to_string(member.port)},
				      .debug = {},
				      .progress = {}},
				     dial_by_tls(files, directory / "tls"))
			->exchange({.path = "/x"});
	};
	// The second is an IPv6 address in an odd spelling, by which a listener of IPv4 can be reached.
	for (const char *host : {"localhost", "[::FFFF:7F00:1]"}) {
		CAPTURE(host);
		member.answers = {answer(200, "ours")};
		const auto response = ask(host);
		CHECK_MESSAGE(response, (response ? "" : response.error().what));
	}
	const auto refused = ask("127.0.0.1");
	REQUIRE_FALSE(refused);
	CHECK(refused.error().what.contains("or advertises another address"));
	CHECK(member.heads.size() == 2);
}

TEST_CASE("a request arrives complete and marked as local, and its response is returned")
{
	Member member;
	member.answers = {answer(200, {"ab", "cd"}, 4)};
	const std::string body(300'000, 'x');
	const auto response = member.transport()->exchange({.method = "POST",
							    .path = "/api/v1/x?a=b",
							    .body = body,
							    .content_type = "application/json"});
	REQUIRE(response);
	CHECK(response->status == 200);
	CHECK(response->body == "abcd");
	CHECK(response->header("x-cluster-index") == "7");
	const v1::HopRequestHead &head = member.heads.at(0);
	CHECK(head.method() == "POST");
	CHECK(head.path() == "/api/v1/x");
	CHECK(head.query() == "a=b");
	CHECK(head.is_local());
	CHECK(head.body_bytes() == body.size());
	CHECK(head.headers(0).name() == "content-type");
	CHECK(member.body == body);
}

TEST_CASE("a leader-only request is repeated once at the leader")
{
	Member follower, leader;
	follower.answers = {answer(508, "{}"),
			    answer(200, R"({"nodes":[{"role":"follower","endpoint":"127.0.0.1:1"},)"
					R"({"role":"leader","endpoint":")" +
						leader.endpoint() + "\"}]}")};
	leader.answers = {answer(200, "done")};
	const auto response = follower.transport()->exchange({.method = "POST", .path = "/rotate"});
	REQUIRE(response);
	CHECK(response->body == "done");
	CHECK(follower.heads.at(1).path() == "/api/v1/cluster/info");
	CHECK(leader.heads.at(0).path() == "/rotate");

	follower.answers = {answer(508, "{}"), answer(200, R"({"nodes":[]})")};
	const auto without = follower.transport()->exchange({.path = "/x"});
	REQUIRE_FALSE(without);
	CHECK(without.error().kind == ErrorKind::unavailable);
	CHECK(without.error().what == "cluster listener " + follower.endpoint() + ": no leader is known");
}

TEST_CASE("a refusal, a truncated response and a stream are errors that name the listener")
{
	Member member;
	const auto error_after = [&](const ScriptedReply &given) {
		member.answers = {given};
		const auto response = member.transport()->exchange({.path = "/x"});
		REQUIRE_FALSE(response);
		CHECK(response.error().what.starts_with("cluster listener " + member.endpoint() + ": "));
		return response.error().kind;
	};
	CHECK(error_after(refusal(grpc::StatusCode::PERMISSION_DENIED, "no voter")) == ErrorKind::forbidden);
	CHECK(error_after(refusal(grpc::StatusCode::UNIMPLEMENTED, "")) == ErrorKind::unavailable);
	CHECK(error_after(answer(200, {"ab"}, 3)) == ErrorKind::internal);
	CHECK(error_after(answer(200, {"abcd"}, 3)) == ErrorKind::internal);
	ScriptedReply stream = answer(200, "");
	stream.head.set_is_stream(true);
	CHECK(error_after(stream) == ErrorKind::internal);
	CHECK_FALSE(member.transport()->stream(
		{.path = "/x"}, [] {}, [](std::string_view) { return true; }));
}

TEST_CASE("no request is sent without a node certificate")
{
	const TemporaryDirectory directory;
	SystemFiles files;
	const auto channel = dial_by_tls(files, directory / "tls")("127.0.0.1:1");
	REQUIRE_FALSE(channel);
	CHECK(channel.error().kind == ErrorKind::not_found);
	CHECK(channel.error().what.contains("/tls/ca.crt"));
	CHECK(channel.error().what.contains("--cluster-tls-dir"));
}
