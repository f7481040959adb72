// Sends requests through a member's forwarding service (`Hop`). No other file of neuwerkctl uses gRPC.
#include "client/hop_transport.h"

#include "base/error_codes.h"
#include "base/node_endpoint.h"
#include "base/text.h"
#include "client/json.h"

#include <grpc/support/log.h>
#include <grpcpp/grpcpp.h>
#include <neuwerk/v1/hop.grpc.pb.h>

#include <algorithm>

namespace neuwerk::cli {

namespace {

constexpr std::size_t chunk_bytes = std::size_t{256} << 10; // proto/neuwerk/v1/hop.proto
constexpr int not_the_leader_status = 508;                  // docs/reference/api.md

v1::HopRequestHead head_of(const Request &request)
{
	v1::HopRequestHead head;
	head.set_method(request.method);
	const auto query = request.path.find('?');
	head.set_path(request.path.substr(0, query));
	if (query != std::string::npos)
		head.set_query(request.path.substr(query + 1));
	head.set_is_local(true); // Only root on this host can read the node's key.
	head.set_body_bytes(request.body.size());
	const auto add = [&](const std::string &name, const std::string &value) {
		auto *header = head.add_headers();
		header->set_name(name);
		header->set_value(value);
	};
	if (!request.body.empty())
		add("content-type", request.content_type);
	for (const auto &[name, value] : request.headers)
		add(name, value);
	return head;
}

using Exchange = grpc::ClientReaderWriter<v1::HopRequestPiece, v1::HopReplyPiece>;

// Returns false if the peer has already ended the call. The final status gives the reason.
bool send(Exchange &exchange, const Request &request)
{
	v1::HopRequestPiece first;
	*first.mutable_head() = head_of(request);
	bool is_sent = exchange.Write(first);
	for (std::size_t at = 0; is_sent && at < request.body.size(); at += chunk_bytes) {
		v1::HopRequestPiece chunk;
		chunk.set_data(request.body.substr(at, chunk_bytes));
		is_sent = exchange.Write(chunk);
	}
	return is_sent && exchange.WritesDone();
}

class HopTransport final : public Transport {
public:
	HopTransport(TransportOptions options, Dial dial)
	    : options_(std::move(options)), dial_(std::move(dial))
	{
	}

	Result<Response> exchange(const Request &request) override
	{
		auto response = pass(options_.target.cluster, request);
		if (!response || response->status != not_the_leader_status)
			return response;
		const auto leader = NW_TRY(leader_endpoint());
		return pass(leader, request);
	}
	Result<Response> stream(const Request &, const std::function<void()> &,
				const std::function<bool(std::string_view)> &) override
	{
		return fail(ErrorKind::invalid_argument,
			    "--cluster-addr: the cluster listener does not support streams");
	}

private:
	Result<Response> pass(const std::string &endpoint, const Request &request)
	{
		const auto channel = NW_TRY(dial_(endpoint));
		if (options_.debug)
			options_.debug(text("> ", request.method, ' ', request.path, " by ", endpoint));
		grpc::ClientContext context;
		context.set_deadline(std::chrono::system_clock::now() + request.patience);
		const auto exchange = v1::Hop::NewStub(channel)->Pass(&context);
		(void)send(*exchange, request);
		v1::HopReplyPiece chunk;
		Response response;
		const bool is_answered = exchange->Read(&chunk) && chunk.has_head();
		const v1::HopReplyHead head = chunk.head();
		while (is_answered && !head.is_stream() && exchange->Read(&chunk)) {
			response.body += chunk.data();
			if (response.body.size() > answer_limit_bytes)
				break;
		}
		const bool is_wrong = head.is_stream() || response.body.size() > answer_limit_bytes;
		if (is_wrong)
			context.TryCancel();
		const grpc::Status status = exchange->Finish();
		if (!status.ok() && !is_wrong)
			return refusal(endpoint, status);
		if (is_wrong || !is_answered || response.body.size() != head.body_bytes())
			return fail(ErrorKind::internal,
				    text("cluster listener ", endpoint, ": incomplete reply"));
		response.status = static_cast<int>(head.status());
		response.headers.emplace_back("content-type", head.content_type());
		for (const auto &header : head.headers())
			response.headers.emplace_back(header.name(), header.value());
		return response;
	}

	static std::unexpected<Error> refusal(const std::string &endpoint, const grpc::Status &status)
	{
		ErrorKind kind = kind_of_grpc_code(status.error_code());
		std::string cause;
		if (status.error_code() == grpc::StatusCode::UNIMPLEMENTED) {
			kind = ErrorKind::unavailable;
			cause = ": not a cluster listener of a compatible version";
		}
		if (status.error_code() == grpc::StatusCode::DEADLINE_EXCEEDED)
			kind = ErrorKind::unavailable;
		if (status.error_code() == grpc::StatusCode::UNAVAILABLE)
			cause = ": the node is unreachable, belongs to another cluster, or advertises "
				"another address";
		return fail(kind, text("cluster listener ", endpoint, ": ", status.error_message(), cause));
	}

	// Returns the leader according to the contacted node.
	Result<std::string> leader_endpoint()
	{
		const auto response = NW_TRY(pass(options_.target.cluster, {.path = "/api/v1/cluster/info"}));
		const auto info = Json::parse(response.body);
		if (response.status == 200 && info)
			for (const Json &node : (*info)["nodes"].items())
				if (node["role"].text() == "leader")
					return node["endpoint"].text();
		return fail(ErrorKind::unavailable,
			    text("cluster listener ", options_.target.cluster, ": no leader is known"));
	}

	const TransportOptions options_;
	const Dial dial_;
};

} // namespace

Dial dial_by_tls(Files &files, std::string directory)
{
	return [&files, directory = std::move(directory)](
		       const std::string &endpoint) -> Result<std::shared_ptr<grpc::ChannelInterface>> {
		grpc::SslCredentialsOptions tls;
		const std::pair<const char *, std::string *> parts[] = {{"/ca.crt", &tls.pem_root_certs},
									{"/node.key", &tls.pem_private_key},
									{"/node.crt", &tls.pem_cert_chain}};
		for (const auto &[name, pem] : parts) {
			auto content = files.read(directory + name);
			if (!content)
				return fail(content.error().kind,
					    text(content.error().what,
						 ": --cluster-addr requires root on a node "
						 "of the cluster, or --cluster-tls-dir"));
			*pem = std::move(*content);
		}
		grpc::ChannelArguments arguments;
		arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
		// gRPC compares an address with that of the certificate as text: "2001:DB8::7" is not
		// "2001:db8::7".
		const auto address = parse_node_endpoint(endpoint);
		return grpc::CreateCustomChannel(address ? format_node_endpoint(*address) : endpoint,
						 grpc::SslCredentials(tls), arguments);
	};
}

std::unique_ptr<Transport> hop_transport(TransportOptions options, Dial dial)
{
	gpr_set_log_function([](gpr_log_func_args *) {}); // neuwerkctl reports the errors.
	return std::make_unique<HopTransport>(std::move(options), std::move(dial));
}

} // namespace neuwerk::cli
