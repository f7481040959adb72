// Connects a data plane to its parent. Each attempt uses a new channel, because DialOrder controls retries.
// gRPC's threads only post to the loop. The next message is read after the previous one has been handled.
#include "base/grpc_message.h"
#include "base/text.h"
#include "cluster/distribution/stream/certificates.h"
#include "cluster/distribution/stream/stream.h"

#include "neuwerk/v1/distribution.grpc.pb.h"

#include <grpcpp/grpcpp.h>

#include <condition_variable>
#include <list>

namespace neuwerk::distribution {

namespace {

constexpr std::size_t outbox_limit_count = 64; // messages for a parent that does not read
constexpr int keepalive_ms = 10'000, keepalive_timeout_ms = 3'000;
constexpr int manifest_room_bytes = 1 << 20;

std::shared_ptr<grpc::Channel> channel_to(const std::string &address, const TlsIdentity &tls)
{
	grpc::ChannelArguments arguments;
	arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
	arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
	arguments.SetInt(GRPC_ARG_ENABLE_RETRIES, 0);
	arguments.SetInt(GRPC_ARG_SERVICE_CONFIG_DISABLE_RESOLUTION, 1);
	arguments.SetInt(GRPC_ARG_KEEPALIVE_TIME_MS, keepalive_ms);
	arguments.SetInt(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, keepalive_timeout_ms);
	arguments.SetInt(GRPC_ARG_HTTP2_MAX_PINGS_WITHOUT_DATA, 0);
	arguments.SetMaxReceiveMessageSize(bundle_limit_bytes + manifest_room_bytes);
	return grpc::CreateCustomChannel("dns:///" + address,
					 grpc::SslCredentials({tls.ca, tls.key, tls.certificate}), arguments);
}

// Strips the preamble from gRPC's connection error, and adds the likely cause.
Status explained(const grpc::Status &status)
{
	const std::string message = status.error_message();
	const GrpcFailure failure = parse_grpc_failure(message);
	std::string what(failure.address_and_reason);
	if (failure.cause == ErrorCause::untrusted_certificate)
		what += ": is its certificate of our CA and valid by this clock?";
	if (failure.cause == ErrorCause::closed_by_peer)
		what += ": does it accept the certificate of this node?";
	return {static_cast<StatusCode>(status.error_code()), what, failure.cause != ErrorCause::unspecified};
}

// Held (AddHold) for as long as the loop may start something on it.
class DialledStream final : public grpc::ClientBidiReactor<v1::NodeMessage, v1::ControlMessage> {
public:
	// `wake` schedules look() on the loop.
	DialledStream(const std::string &address, const TlsIdentity &tls, std::function<void()> wake)
	    : stub_(v1::Distribution::NewStub(channel_to(address, tls))), wake_(std::move(wake))
	{
		stub_->async()->Stream(&context_, this);
		AddHold();
		StartRead(&incoming_);
		StartCall();
	}
	~DialledStream() override
	{
		context_.TryCancel();
		release();
		std::unique_lock lock(mutex_);
		done_.wait(lock, [&] { return status_.has_value(); });
	}

	void send(v1::NodeMessage message)
	{
		const std::scoped_lock lock(mutex_);
		if (!is_held_)
			return;
		if (outbox_.size() == outbox_limit_count)
			return context_.TryCancel();
		outbox_.push_back(std::move(message));
		if (outbox_.size() == 1)
			StartWrite(&outbox_.front());
	}
	[[nodiscard]] bool is_congested() const
	{
		const std::scoped_lock lock(mutex_);
		return !outbox_.empty();
	}
	// Also starts the next read.
	[[nodiscard]] std::optional<v1::ControlMessage> take_message()
	{
		const std::scoped_lock lock(mutex_);
		if (!std::exchange(has_message_, false))
			return std::nullopt;
		v1::ControlMessage message = std::exchange(incoming_, {});
		if (!message.welcome().signing_key().empty() && is_with_data_plane())
			message.mutable_welcome()->clear_signing_key();
		StartRead(&incoming_);
		return message;
	}
	[[nodiscard]] std::optional<Status> status() const
	{
		const std::scoped_lock lock(mutex_);
		return status_;
	}
	[[nodiscard]] std::string parent_key() const
	{
		const auto parent = certificate_of(context_.auth_context().get());
		return parent ? parent->public_key : "";
	}

private:
	[[nodiscard]] bool is_with_data_plane() const
	{
		const auto parent = certificate_of(context_.auth_context().get());
		return !parent || is_of_data_plane(*parent);
	}
	void release()
	{
		std::unique_lock lock(mutex_);
		const bool was_held = std::exchange(is_held_, false);
		lock.unlock();
		if (was_held)
			RemoveHold();
	}
	void OnReadDone(bool ok) override
	{
		if (!ok)
			return release();
		const std::scoped_lock lock(mutex_);
		has_message_ = true;
		wake_();
	}
	void OnWriteDone(bool ok) override
	{
		const std::scoped_lock lock(mutex_);
		if (!ok)
			return; // the read fails, too
		outbox_.pop_front();
		if (!outbox_.empty() && is_held_)
			StartWrite(&outbox_.front());
	}
	void OnDone(const grpc::Status &status) override
	{
		const std::scoped_lock lock(mutex_);
		status_ = explained(status);
		wake_();
		done_.notify_all();
	}

	const std::unique_ptr<v1::Distribution::Stub> stub_;
	const std::function<void()> wake_;
	grpc::ClientContext context_;
	mutable std::mutex mutex_; // guards the members below
	std::condition_variable done_;
	v1::ControlMessage incoming_;
	std::list<v1::NodeMessage> outbox_; // the first is being written
	bool is_held_ = true, has_message_ = false;
	std::optional<Status> status_;
};

class GrpcStreamClient final : public StreamClient {
public:
	GrpcStreamClient(TlsPaths tls, EventLoop &loop) : tls_(std::move(tls)), loop_(loop) {}

	void deliver_to(UplinkUser &user) override
	{
		user_ = &user;
	}
	void dial(const std::string &address) override
	{
		const auto wake = [this] { (void)loop_.post([this] { look(); }); };
		const auto identity = read_identity(tls_);
		if (identity) {
			stream_ = std::make_unique<DialledStream>(address, *identity, wake);
			return;
		}
		failure_ = {StatusCode::unavailable, identity.error().what};
		wake();
	}
	void send(v1::NodeMessage message) override
	{
		if (stream_)
			stream_->send(std::move(message));
	}
	void hang_up() override
	{
		stream_.reset();
		failure_.reset();
	}
	[[nodiscard]] bool is_congested() const override
	{
		return stream_ && stream_->is_congested();
	}
	[[nodiscard]] std::string parent_key() const override
	{
		return stream_ ? stream_->parent_key() : "";
	}

private:
	// A stream that no longer exists may cause a spurious call, which does nothing.
	void look()
	{
		if (auto message = stream_ ? stream_->take_message() : std::nullopt)
			return user_->received(std::move(*message));
		if (const auto status = stream_ ? stream_->status() : failure_) {
			hang_up();
			user_->ended(*status);
		}
	}

	const grpc::CompletionQueue library_; // keeps gRPC from restarting its threads for each attempt
	const TlsPaths tls_;
	EventLoop &loop_;
	UplinkUser *user_ = nullptr;
	std::unique_ptr<DialledStream> stream_;
	std::optional<Status> failure_; // of an attempt that opened no stream
};

} // namespace

std::unique_ptr<StreamClient> StreamClient::make(TlsPaths tls, EventLoop &loop)
{
	return std::make_unique<GrpcStreamClient>(std::move(tls), loop);
}

} // namespace neuwerk::distribution
