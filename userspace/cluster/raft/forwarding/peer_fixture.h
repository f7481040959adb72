// Connects two members as the cluster listener does, for the forwarding tests.
#pragma once

#include "cluster/enrolment/enrolment_fixture.h"
#include "cluster/raft/forwarding/forwarding.h"
#include "cluster/pki/certificate_names.h"

#include <grpcpp/grpcpp.h>

#include <thread>

namespace neuwerk::cluster {

inline constexpr std::chrono::milliseconds soon{20}; // a deadline that is meant to pass

// gRPC validates certificates against the real clock.
inline std::int64_t real_now_ms()
{
	return std::chrono::duration_cast<std::chrono::milliseconds>(
		       std::chrono::system_clock::now().time_since_epoch())
		.count();
}

template <typename Condition>
void await(const Condition &holds)
{
	while (!holds())
		std::this_thread::yield();
}

// A member that answers with `handler`, and a channel of another member to it.
struct ForwardingPeer {
	TestCluster cluster{real_now_ms()};
	std::shared_ptr<grpc::Service> service;
	int port = 0;
	std::unique_ptr<grpc::Server> server;
	std::shared_ptr<grpc::Channel> channel;
	bool may = true;

	explicit ForwardingPeer(ForwardingHandler handler, ForwardingTimes times = {})
	{
		service = make_forwarding_service(
			std::move(handler), [this](const std::string &pem) { return authorise(pem); }, times);
		server = listen();
		channel = connect();
	}
	~ForwardingPeer()
	{
		stop();
	}
	void stop() // returns when no handler runs any more, nor will
	{
		server->Shutdown(std::chrono::system_clock::now());
	}

	[[nodiscard]] std::unique_ptr<grpc::Server> listen() // in addition to any running server
	{
		grpc::SslServerCredentialsOptions options(
			GRPC_SSL_REQUEST_AND_REQUIRE_CLIENT_CERTIFICATE_AND_VERIFY);
		const auto &tls = cluster.founding->tls;
		options.pem_root_certs = tls.ca_pem;
		options.pem_key_cert_pairs.push_back({tls.key_pem, tls.certificate_pem});
		grpc::ServerBuilder builder;
		builder.AddListeningPort(text("127.0.0.1:", port), grpc::SslServerCredentials(options),
					 &port);
		builder.RegisterService(service.get());
		auto made = builder.BuildAndStart();
		REQUIRE(made);
		return made;
	}
	[[nodiscard]] std::shared_ptr<grpc::Channel> connect() const
	{
		return connect_to(port);
	}
	[[nodiscard]] std::shared_ptr<grpc::Channel> connect_to(int any_port) const
	{
		const auto &tls = cluster.founding->tls;
		grpc::ChannelArguments arguments;
		arguments.SetSslTargetNameOverride("192.0.2.1");
		arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
		return grpc::CreateCustomChannel(
			text("127.0.0.1:", any_port),
			grpc::SslCredentials({tls.ca_pem, tls.key_pem, tls.certificate_pem}), arguments);
	}
	[[nodiscard]] Result<std::string> authorise(const std::string &pem) const
	{
		const auto facts = NW_TRY(crypto::certificate_facts(pem));
		if (!may)
			return fail(ErrorKind::forbidden, "peer certificate: revoked");
		return subject_of(facts)->node_id;
	}

	[[nodiscard]] Result<ForwardedReply> pass(const ForwardedRequest &request,
						  ForwardingTimes times = {}) const
	{
		return forward(channel, request, times);
	}
};

inline ForwardedReply answer(std::string body)
{
	return {.status = 200,
		.content_type = "text/plain",
		.headers = {},
		.body = std::move(body),
		.stream = nullptr};
}

inline ForwardedRequest get(std::string path)
{
	return {.method = "GET",
		.path = std::move(path),
		.query = {},
		.headers = {},
		.body = {},
		.peer = "192.0.2.99",
		.is_local = false,
		.from = {}};
}

} // namespace neuwerk::cluster
