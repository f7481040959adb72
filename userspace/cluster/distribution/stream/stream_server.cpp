// Implements the listener of a control plane or a relay. Frames are written as raw slices, so all streams
// share one copy.
#include "base/text.h"
#include "cluster/distribution/stream/certificates.h"
#include "cluster/distribution/stream/credentials.h"
#include "cluster/distribution/stream/stream.h"

#include "neuwerk/v1/distribution.grpc.pb.h"

#include <grpcpp/grpcpp.h>

#include <sys/resource.h>

#include <list>

namespace neuwerk::distribution {

namespace {

constexpr std::size_t backlog_limit_count = 64; // frames for a node that does not read
constexpr int node_message_limit_bytes = 2 * behind_batch_count * fleet_node_limit_bytes;
constexpr int ping_timeout_ms = 5'000, client_ping_min_ms = 5'000;
constexpr int without_stream_ms = 20'000; // a handshake, or a connection that opens none
constexpr int tls_record_bytes = 4096;    // each connection has three buffers that fill up to it

grpc::ByteBuffer shared_buffer(Frame frame)
{
	auto *owner = new Frame(std::move(frame));
	const grpc::Slice slice(
		const_cast<char *>((*owner)->data()), (*owner)->size(),
		[](void *held) { delete static_cast<Frame *>(held); }, owner);
	return {&slice, 1};
}

// Every path ends the stream with exactly one Finish.
class ServedStream final : public grpc::ServerBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer>,
			   public Downlink {
public:
	ServedStream(grpc::CallbackServerContext &context, Distributor &distributor)
	    : context_(context), distributor_(distributor)
	{
		if (const auto peer = certificate_of(context.auth_context().get()))
			id_ = distributor_.opened(*this,
						  {peer->serial, node_id_of(*peer), validity_of(*peer)});
		else
			close({StatusCode::permission_denied, peer.error().what});
		read();
	}

	void send(Frame frame) override
	{
		const std::scoped_lock lock(mutex_);
		if (is_finished_)
			return;
		if (backlog_.size() == backlog_limit_count)
			return context_.TryCancel();
		backlog_.push_back(shared_buffer(std::move(frame)));
		if (backlog_.size() == 1)
			StartWrite(&backlog_.front());
	}
	void close(const Status &status) override
	{
		const std::scoped_lock lock(mutex_);
		if (std::exchange(is_finished_, true))
			return;
		if (!backlog_.empty() && status.code == StatusCode::deadline_exceeded)
			context_.TryCancel(); // the status would wait behind what the node never reads
		Finish({static_cast<grpc::StatusCode>(status.code), status.what});
	}

private:
	void read()
	{
		const std::scoped_lock lock(mutex_);
		if (!is_finished_)
			StartRead(&incoming_);
	}
	void OnReadDone(bool ok) override
	{
		v1::NodeMessage message;
		if (ok &&
		    grpc::SerializationTraits<v1::NodeMessage>::Deserialize(&incoming_, &message).ok()) {
			distributor_.received(id_, std::move(message));
			return read();
		}
		distributor_.closed(id_);
		close(ok ? Status{StatusCode::invalid_argument, "not a NodeMessage"}
			 : Status{StatusCode::ok, {}});
	}
	void OnWriteDone(bool ok) override
	{
		const std::scoped_lock lock(mutex_);
		if (!ok)
			return; // the read fails, too
		backlog_.pop_front();
		if (!backlog_.empty() && !is_finished_)
			StartWrite(&backlog_.front());
	}
	void OnDone() override
	{
		distributor_.closed(id_); // waits for a close() that is under way there
		delete this;
	}

	grpc::CallbackServerContext &context_;
	Distributor &distributor_;
	Distributor::StreamId id_ = 0;
	grpc::ByteBuffer incoming_;
	std::mutex mutex_;                    // guards the members below
	std::list<grpc::ByteBuffer> backlog_; // the first is being written
	bool is_finished_ = false;
};

// Each stream needs a file descriptor, and systemd's soft limit is 1,024.
void allow_all_descriptors()
{
	if (rlimit files{}; getrlimit(RLIMIT_NOFILE, &files) == 0) {
		files.rlim_cur = files.rlim_max;
		(void)setrlimit(RLIMIT_NOFILE, &files);
	}
}

class GrpcStreamServer final : public StreamServer,
			       v1::Distribution::WithRawCallbackMethod_Stream<v1::Distribution::Service> {
public:
	GrpcStreamServer(const Endpoint &bind, std::shared_ptr<grpc::ServerCredentials> credentials,
			 Distributor &distributor)
	    : credentials_(std::move(credentials)), distributor_(distributor)
	{
		grpc::ServerBuilder builder;
		builder.AddListeningPort(format_endpoint(bind), credentials_, &port_);
		builder.SetMaxReceiveMessageSize(node_message_limit_bytes);
		const std::pair<const char *, int> arguments[] = {
			{GRPC_ARG_ALLOW_REUSEPORT, 0},
			{GRPC_ARG_MAX_CONCURRENT_STREAMS, 1},
			{GRPC_ARG_SERVER_HANDSHAKE_TIMEOUT_MS, without_stream_ms},
			{GRPC_ARG_MAX_CONNECTION_IDLE_MS, without_stream_ms},
			{GRPC_ARG_KEEPALIVE_TIME_MS, in_ms(server_keepalive)},
			{GRPC_ARG_KEEPALIVE_TIMEOUT_MS, ping_timeout_ms},
			{GRPC_ARG_KEEPALIVE_PERMIT_WITHOUT_CALLS, 1},
			{GRPC_ARG_HTTP2_MAX_PINGS_WITHOUT_DATA, 0},
			{GRPC_ARG_HTTP2_MIN_RECV_PING_INTERVAL_WITHOUT_DATA_MS, client_ping_min_ms},
			{GRPC_ARG_HTTP2_BDP_PROBE, 0}, // inbound traffic is small
			{GRPC_ARG_ENABLE_CHANNELZ, 0},
			{GRPC_ARG_TSI_MAX_FRAME_SIZE, tls_record_bytes},
		};
		for (const auto &[name, value] : arguments)
			builder.AddChannelArgument(name, value);
		builder.RegisterService(this);
		server_ = builder.BuildAndStart();
	}
	~GrpcStreamServer() override
	{
		if (server_)
			server_->Shutdown(std::chrono::system_clock::now());
	}
	[[nodiscard]] std::uint16_t port() const override
	{
		return server_ ? static_cast<std::uint16_t>(port_) : 0;
	}

private:
	using WithRawCallbackMethod_Stream::Stream;
	grpc::ServerBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer> *
	Stream(grpc::CallbackServerContext *context) override
	{
		return new ServedStream(*context, distributor_);
	}

	std::shared_ptr<grpc::ServerCredentials> credentials_;
	Distributor &distributor_;
	int port_ = 0;
	std::unique_ptr<grpc::Server> server_;
};

} // namespace

Result<std::unique_ptr<StreamServer>> StreamServer::open(const Endpoint &bind, const TlsPaths &tls,
							 Distributor &distributor)
{
	auto credentials = NW_TRY(watched_credentials(tls));
	allow_all_descriptors();
	auto server = std::make_unique<GrpcStreamServer>(bind, std::move(credentials), distributor);
	if (server->port() == 0)
		return fail(ErrorKind::unavailable,
			    text("cannot listen on ", format_endpoint(bind),
				 ": the port is taken, or this host has no such address"));
	return server;
}

} // namespace neuwerk::distribution
