// Implements the streams with gRPC's callback API. It needs no thread per stream, and exposes no gRPC type.
#include "cluster/raft/transport/grpc_streams.h"

#include "base/fd.h"
#include "base/files.h"
#include "base/text.h"

#include "neuwerk/v1/raft.grpc.pb.h"

#include <grpcpp/alarm.h>
#include <grpcpp/grpcpp.h>

#include <netinet/in.h>
#include <sys/socket.h>

#include <atomic>
#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <cstring>
#include <system_error>

namespace neuwerk::cluster {

namespace {

// A frame is smaller by far; a claim of more is refused before it is read.
constexpr int frame_limit_bytes = 2 << 20;
constexpr int streams_per_connection = 4; // a peer opens one
constexpr std::chrono::milliseconds cancel_timeout{100};

// The keepalive interval and timeout of request connections. A request to an unreachable node must not wait
// for its full timeout.
constexpr Duration quiet_limit = std::chrono::seconds(1), keepalive_timeout = std::chrono::seconds(4);

// gRPC 1.51 has no setter for the lowest TLS version. This is a suite of TLS 1.2 that an endpoint with
// certificates can never agree on, so that 1.3 is what is left; names of 1.3 suites are refused in this
// place.
constexpr const char *suites_variable = "GRPC_SSL_CIPHER_SUITES";
constexpr const char *no_suite_below_1_3 = "PSK-AES256-GCM-SHA384";

bool is_only_tls_1_3()
{
	const char *suites = std::getenv(suites_variable);
	return suites != nullptr && std::strcmp(suites, no_suite_below_1_3) == 0;
}

std::string first_certificate(const grpc::AuthContext &context)
{
	const auto values = context.FindPropertyValues(GRPC_X509_PEM_CERT_PROPERTY_NAME);
	return values.empty() ? std::string() : std::string(values[0].data(), values[0].size());
}

StreamEnd end_of(const grpc::Status &status)
{
	return {status.error_code(), status.error_message()};
}

// Passes events to the user of a stream, one at a time, and none after the end.
template <typename User>
class UserEvents {
public:
	explicit UserEvents(std::shared_ptr<User> user) : user_(std::move(user)) {}

	// Returns false if the stream has ended.
	bool deliver(const auto &event)
	{
		const std::scoped_lock lock(mutex_);
		if (!has_ended_)
			event(*user_);
		return !has_ended_;
	}
	void end(const StreamEnd &reason)
	{
		const std::scoped_lock lock(mutex_);
		if (!std::exchange(has_ended_, true))
			user_->ended(reason);
	}

private:
	const std::shared_ptr<User> user_;
	std::mutex mutex_;
	bool has_ended_ = false;
};

// The side that dials. Held (AddHold) while others may write: without a read under way gRPC would take the
// stream for finished.
//
// gRPC does not always end a cancelled stream, for example while a write is stuck in a full socket. A timer
// then reports the end, so that the user can reconnect.
template <typename Out, typename In>
class Dialled final : public grpc::ClientBidiReactor<Out, In>, public Stream<Out> {
public:
	Dialled(std::shared_ptr<StreamUser<Out, In>> user, std::shared_ptr<grpc::Channel> channel,
		LiveStreams &live)
	    : events_(std::make_shared<Events>(std::move(user))), channel_(std::move(channel)),
	      stub_(v1::RaftTransport::NewStub(channel_)), live_(live)
	{
		live_.enter();
	}

	// `start`: the stub's method for this kind of stream.
	template <typename Start>
	void run(const Start &start)
	{
		start(*stub_, &context_, this);
		this->AddHold(); // not before: only now the reactor has its stream
		// StartCall() reads the user's first frame, so the end must wait for it.
		events_->deliver([this](auto &user) {
			user.opened(*this);
			this->StartCall();
		});
	}

	void write(const Out &frame) override
	{
		const std::scoped_lock lock(mutex_);
		if (!is_drained_)
			this->StartWrite(&frame);
	}
	void read() override
	{
		this->StartRead(&frame_);
	}
	void close(const StreamEnd &) override
	{
		const std::scoped_lock lock(mutex_);
		if (!is_drained_)
			this->StartWritesDone();
	}
	void abort() override
	{
		if (is_aborted_.exchange(true))
			return;
		cancel_timer_.Set(std::chrono::system_clock::now() + cancel_timeout,
				  [weak = std::weak_ptr(events_)](bool has_expired) {
					  if (const auto events = has_expired ? weak.lock() : nullptr)
						  events->end({stream_cancelled, "closed"});
				  });
		context_.TryCancel();
	}
	[[nodiscard]] std::string peer_certificate() const override
	{
		const auto context = context_.auth_context();
		return context ? first_certificate(*context) : std::string();
	}

	void OnReadDone(bool ok) override
	{
		if (ok && events_->deliver([this](auto &user) { user.arrived(frame_); }))
			return;
		{
			const std::scoped_lock lock(mutex_);
			is_drained_ = true;
		}
		events_->deliver([](auto &user) { user.drained(); });
		this->RemoveHold();
	}
	void OnWriteDone(bool ok) override
	{
		if (ok)
			events_->deliver([](auto &user) { user.written(); });
	}
	void OnDone(const grpc::Status &status) override
	{
		events_->end(end_of(status));
		LiveStreams &live = live_;
		std::shared_ptr<void> connection = channel_;
		delete this;
		live.leave(std::move(connection));
	}

private:
	using Events = UserEvents<StreamUser<Out, In>>;

	grpc::ClientContext context_;
	const std::shared_ptr<Events> events_;
	const std::shared_ptr<grpc::Channel> channel_;
	const std::unique_ptr<v1::RaftTransport::Stub> stub_;
	LiveStreams &live_;
	In frame_;
	std::mutex mutex_;
	bool is_drained_ = false; // nothing may be started any more
	std::atomic<bool> is_aborted_ = false;
	grpc::Alarm cancel_timer_;
};

// The side that answers. Exactly one Finish ends it, whatever happens.
template <typename Out, typename In>
class Answering final : public grpc::ServerBidiReactor<In, Out>, public Stream<Out> {
public:
	Answering(std::shared_ptr<StreamUser<Out, In>> user, grpc::CallbackServerContext &context,
		  LiveStreams &live)
	    : context_(context), user_(std::move(user)),
	      certificate_(first_certificate(*context.auth_context())), live_(live)
	{
		live_.enter();
		if (user_)
			user_->opened(*this);
		else
			close({stream_resource_exhausted, "too many streams"});
	}

	void write(const Out &frame) override
	{
		const std::scoped_lock lock(mutex_);
		if (!is_finished_)
			this->StartWrite(&frame);
	}
	void read() override
	{
		const std::scoped_lock lock(mutex_);
		if (!is_finished_)
			this->StartRead(&frame_);
	}
	void close(const StreamEnd &end) override
	{
		const std::scoped_lock lock(mutex_);
		if (std::exchange(is_finished_, true))
			return;
		this->Finish(grpc::Status(static_cast<grpc::StatusCode>(end.code), end.what));
	}
	void abort() override
	{
		context_.TryCancel();
		close({stream_cancelled, "closed"});
	}
	[[nodiscard]] std::string peer_certificate() const override
	{
		return certificate_;
	}

	void OnReadDone(bool ok) override
	{
		if (ok)
			user_->arrived(frame_);
		else
			user_->drained();
	}
	void OnWriteDone(bool ok) override
	{
		if (ok)
			user_->written();
	}
	void OnDone() override
	{
		if (user_)
			user_->ended({});
		LiveStreams &live = live_;
		delete this;
		live.leave(nullptr);
	}

private:
	grpc::CallbackServerContext &context_;
	const std::shared_ptr<StreamUser<Out, In>> user_; // null: refused
	const std::string certificate_;
	LiveStreams &live_;
	In frame_;
	std::mutex mutex_;
	bool is_finished_ = false;
};

int milliseconds(Duration duration)
{
	return static_cast<int>(std::chrono::duration_cast<std::chrono::milliseconds>(duration).count());
}

grpc::ChannelArguments channel_arguments()
{
	grpc::ChannelArguments arguments;
	// Each channel makes one attempt. ConnectionTimer controls retries, because gRPC's backoff grows to
	// 120 s.
	arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
	arguments.SetInt(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, milliseconds(ConnectionTimer::longest_pause));
	arguments.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, milliseconds(ConnectionTimer::longest_pause));
	arguments.SetInt(GRPC_ARG_MIN_RECONNECT_BACKOFF_MS, milliseconds(ConnectionTimer::longest_dial));
	arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
	arguments.SetInt(GRPC_ARG_ENABLE_RETRIES, 0); // gRPC must not replay a stream
	arguments.SetMaxReceiveMessageSize(frame_limit_bytes);
	return arguments;
}

// The members' own streams have pings that notice sooner (ConnectionTimer).
grpc::ChannelArguments request_channel_arguments()
{
	grpc::ChannelArguments arguments = channel_arguments();
	arguments.SetInt(GRPC_ARG_KEEPALIVE_TIME_MS, milliseconds(quiet_limit));
	arguments.SetInt(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, milliseconds(keepalive_timeout));
	arguments.SetInt(GRPC_ARG_HTTP2_MAX_PINGS_WITHOUT_DATA, 0); // no limit: a reply may take long
	return arguments;
}

std::shared_ptr<grpc::ChannelCredentials> channel_credentials(const Identity &identity)
{
	return grpc::SslCredentials({identity.ca, identity.key, identity.certificate});
}

class GrpcDialer final : public Dialer {
public:
	GrpcDialer(const Identity &identity, LiveStreams &live)
	    : live_(live), credentials_(channel_credentials(identity))
	{
	}

	void exchange(const std::string &endpoint, std::shared_ptr<Link> link) override
	{
		using Reactor = Dialled<v1::RaftFrame, v1::RaftFrame>;
		(new Reactor(std::move(link), channel(endpoint, channel_arguments()), live_))
			->run([](auto &stub, auto *context, auto *reactor) {
				stub.async()->Exchange(context, reactor);
			});
	}
	void install_image(const std::string &endpoint, std::shared_ptr<SnapshotSender> sender) override
	{
		using Reactor = Dialled<v1::ImageChunk, v1::ImageProgress>;
		(new Reactor(std::move(sender), channel(endpoint, channel_arguments()), live_))
			->run([](auto &stub, auto *context, auto *reactor) {
				stub.async()->InstallImage(context, reactor);
			});
	}
	std::shared_ptr<grpc::ChannelInterface> channel_to(const std::string &endpoint) override
	{
		return channel(endpoint, request_channel_arguments());
	}
	void use(const Identity &identity) override
	{
		auto credentials = channel_credentials(identity);
		const std::scoped_lock lock(mutex_);
		credentials_ = std::move(credentials);
	}

private:
	std::shared_ptr<grpc::Channel> channel(const std::string &endpoint,
					       const grpc::ChannelArguments &arguments)
	{
		const std::scoped_lock lock(mutex_);
		return grpc::CreateCustomChannel(endpoint, credentials_, arguments);
	}

	LiveStreams &live_;
	std::mutex mutex_;
	std::shared_ptr<grpc::ChannelCredentials> credentials_;
};

class RaftService final : public v1::RaftTransport::CallbackService {
public:
	RaftService(InboundStreams &streams, InboundSnapshots &snapshots, LiveStreams &live)
	    : streams_(streams), snapshots_(snapshots), live_(live)
	{
	}

	grpc::ServerBidiReactor<v1::RaftFrame, v1::RaftFrame> *
	Exchange(grpc::CallbackServerContext *context) override
	{
		return new Answering<v1::RaftFrame, v1::RaftFrame>(streams_.make(), *context, live_);
	}
	grpc::ServerBidiReactor<v1::ImageChunk, v1::ImageProgress> *
	InstallImage(grpc::CallbackServerContext *context) override
	{
		return new Answering<v1::ImageProgress, v1::ImageChunk>(snapshots_.make(), *context, live_);
	}

private:
	InboundStreams &streams_;
	InboundSnapshots &snapshots_;
	LiveStreams &live_;
};

// gRPC listens with SO_REUSEPORT, which two processes may do at once; without it the second one fails.
Result<> check_address_is_free(Endpoint bind_to)
{
	const std::string name = format_endpoint(bind_to);
	if (!bind_to.address.is_ipv4())
		return fail(ErrorKind::invalid_argument, text("cluster listener: ", name, ": not IPv4"));
	const Fd probe(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
	if (!probe)
		return std::unexpected(system_error("cluster listener: socket", name, errno));
	const int on = 1; // ignore sockets in TIME_WAIT
	(void)setsockopt(probe.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
	sockaddr_in address{};
	address.sin_family = AF_INET;
	address.sin_port = htons(bind_to.port);
	address.sin_addr.s_addr = htonl(bind_to.address.to_ipv4());
	if (bind(probe.get(), reinterpret_cast<const sockaddr *>(&address), sizeof address) != 0)
		return fail(ErrorKind::unavailable,
			    text("cluster listener: ", name, ": ", std::generic_category().message(errno)));
	return {};
}

class GrpcListener final : public Listener {
public:
	GrpcListener(const Inbound &inbound, std::vector<std::shared_ptr<grpc::Service>> services)
	    : service_(inbound.streams, inbound.snapshots, inbound.live), services_(std::move(services))
	{
	}
	~GrpcListener() override
	{
		close(Duration::zero());
	}

	Result<> start(Endpoint bind, const Identity &identity, Duration idle_connection)
	{
		grpc::SslServerCredentialsOptions options(
			GRPC_SSL_REQUEST_AND_REQUIRE_CLIENT_CERTIFICATE_AND_VERIFY);
		options.pem_root_certs = identity.ca;
		options.pem_key_cert_pairs.push_back({identity.key, identity.certificate});
		grpc::ServerBuilder builder;
		int port = 0;
		builder.AddListeningPort(format_endpoint(bind), grpc::SslServerCredentials(options), &port);
		builder.SetMaxReceiveMessageSize(frame_limit_bytes);
		builder.AddChannelArgument(GRPC_ARG_MAX_CONCURRENT_STREAMS, streams_per_connection);
		builder.AddChannelArgument(GRPC_ARG_MAX_CONNECTION_IDLE_MS, milliseconds(idle_connection));
		// Do not limit members' keepalive pings (request_channel_arguments). gRPC's default allows
		// one in five minutes.
		builder.AddChannelArgument(GRPC_ARG_HTTP2_MAX_PING_STRIKES, 0);
		builder.RegisterService(&service_);
		for (const auto &service : services_)
			builder.RegisterService(service.get());
		server_ = builder.BuildAndStart();
		if (!server_ || port == 0)
			return fail(ErrorKind::invalid_argument,
				    text("cluster listener: ", format_endpoint(bind),
					 ": TLS refuses certificate, key or CA: no PEM, or no pair"));
		endpoint_ = {bind.address, static_cast<std::uint16_t>(port)};
		return {};
	}

	[[nodiscard]] Endpoint endpoint() const override
	{
		return endpoint_;
	}
	void close(Duration within) override
	{
		if (!server_)
			return;
		server_->Shutdown(std::chrono::system_clock::now() +
				  std::chrono::duration_cast<std::chrono::milliseconds>(within));
		server_->Wait();
		server_.reset();
	}

private:
	RaftService service_; // these outlive the server
	std::vector<std::shared_ptr<grpc::Service>> services_;
	std::unique_ptr<grpc::Server> server_;
	Endpoint endpoint_{};
};

} // namespace

void allow_only_tls_1_3()
{
	// NOLINTNEXTLINE(concurrency-mt-unsafe): before gRPC starts
	setenv(suites_variable, no_suite_below_1_3, 1);
}

void LiveStreams::enter()
{
	const std::scoped_lock lock(mutex_);
	count_++;
}

void LiveStreams::leave(std::shared_ptr<void> connection)
{
	const std::scoped_lock lock(mutex_);
	if (connection)
		connections_.push_back(std::move(connection));
	count_--;
	changed_.notify_all(); // with the mutex: the waiting one may destroy this
}

void LiveStreams::destroy_connections()
{
	std::vector<std::shared_ptr<void>> connections;
	const std::scoped_lock lock(mutex_);
	connections.swap(connections_);
}

void LiveStreams::wait_for_none()
{
	{
		std::unique_lock lock(mutex_);
		changed_.wait(lock, [&] { return count_ == 0; });
	}
	destroy_connections();
}

std::unique_ptr<Dialer> Dialer::make(const Identity &identity, LiveStreams &live)
{
	return std::make_unique<GrpcDialer>(identity, live);
}

Result<std::unique_ptr<Listener>> Listener::open(Endpoint bind, bool is_first, const Identity &identity,
						 const TransportOptions &options, const Inbound &inbound)
{
	if (!is_only_tls_1_3())
		return fail(ErrorKind::internal,
			    "cluster listener: allow_only_tls_1_3() was not called before it");
	if (is_first)
		NW_TRY(check_address_is_free(bind));
	auto listener = std::make_unique<GrpcListener>(inbound, options.services);
	NW_TRY(listener->start(bind, identity, options.limits.idle_connection));
	return listener;
}

} // namespace neuwerk::cluster
