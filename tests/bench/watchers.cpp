// Opens many receive-only streams to benchmark their server: distribution streams, or etcd watches on the key
// "policy". Each has its own connection and a data plane's backoff.
//
//   nw_watchers neuwerk|etcd COUNT VERSION CERTIFICATE KEY CA ADDRESS
//
// Prints "connected" whenever all are, and "pushed BYTES" whenever all have got one more value.
#include "base/text.h"
#include "cluster/distribution/stream/stream.h"
#include "proto/grpc_tuning.h"

#include "neuwerk/v1/distribution.grpc.pb.h"

#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/grpcpp.h>

#include <iostream>
#include <thread>

using namespace neuwerk;
using namespace neuwerk::distribution;
using namespace std::chrono_literals;

namespace {

constexpr int dialling_limit_count = 200; // one process does the handshakes of all

struct Crowd {
	bool is_etcd;
	std::size_t count;
	std::string version, address;
	std::shared_ptr<grpc::ChannelCredentials> credentials;
	std::atomic<std::size_t> connected = 0, values = 0;
	std::atomic<int> dialling = 0;
};

void say(const std::string &line)
{
	std::cout << line + '\n' << std::flush;
}

class Watch final : public grpc::ClientBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer> {
public:
	Watch(Crowd &crowd, v1::Connect &connect) : crowd_(crowd), connect_(connect), stub_(channel())
	{
		crowd_.dialling++;
		stub_.PrepareBidiStreamingCall(&context_,
					       crowd_.is_etcd ? "/etcdserverpb.Watch/Watch"
							      : "/neuwerk.v1.Distribution/Stream",
					       {}, this);
		v1::NodeMessage first;
		*first.mutable_connect() = connect_;
		write(crowd_.is_etcd ? "\x0a\x08\x0a\x06policy"
				     : first.SerializeAsString()); // create_request { key }
		StartCall();
	}

	std::atomic<bool> is_done = false;
	bool was_accepted = false;

private:
	[[nodiscard]] std::shared_ptr<grpc::Channel> channel() const
	{
		grpc::ChannelArguments arguments;
		arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
		arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
		arguments.SetInt(GRPC_ARG_ENABLE_RETRIES, 0);
		return grpc::CreateCustomChannel("ipv4:" + crowd_.address, crowd_.credentials, arguments);
	}
	void write(const std::string &bytes)
	{
		const grpc::Slice slice(bytes);
		buffer_ = grpc::ByteBuffer(&slice, 1);
		StartWrite(&buffer_);
	}
	void OnWriteDone(bool) override
	{
		buffer_.Clear();
		StartRead(&buffer_);
	}
	void OnReadDone(bool ok) override
	{
		if (!ok)
			return;
		if (!std::exchange(was_accepted, true)) {
			crowd_.dialling--;
			if (++crowd_.connected == crowd_.count)
				say("connected");
			return OnWriteDone(true);
		}
		const std::size_t bytes = buffer_.Length();
		v1::ControlMessage message;
		if (!crowd_.is_etcd)
			(void)grpc::SerializationTraits<v1::ControlMessage>::Deserialize(&buffer_, &message);
		if (!message.has_welcome() && ++crowd_.values % crowd_.count == 0)
			say(text("pushed ", bytes));
		if (!message.has_bundle())
			return OnWriteDone(true);
		v1::Manifest manifest;
		manifest.ParseFromString(message.bundle().manifest());
		*connect_.mutable_report()->mutable_release() = manifest.release();
		v1::NodeMessage answer;
		*answer.mutable_answer() = connect_.report();
		write(answer.SerializeAsString());
	}
	void OnDone(const grpc::Status &) override
	{
		if (was_accepted)
			crowd_.connected--;
		else
			crowd_.dialling--;
		is_done = true;
	}

	Crowd &crowd_;
	v1::Connect &connect_;
	grpc::GenericStub stub_;
	grpc::ClientContext context_;
	grpc::ByteBuffer buffer_;
};

struct Watcher {
	DialOrder order;
	v1::Connect connect = {};
	std::unique_ptr<Watch> watch = {};

	void tick(Crowd &crowd, Instant now)
	{
		if (watch && watch->is_done) {
			watch->was_accepted ? order.lost(crowd.address, DialOrder::stable_stream, now)
					    : order.failed(now);
			watch.reset();
		}
		if (!watch && crowd.dialling < dialling_limit_count && order.next(now, true))
			watch = std::make_unique<Watch>(crowd, connect);
	}
};

} // namespace

// NOLINTNEXTLINE(bugprone-exception-escape): wrong words end it
int main(int count, char **given)
{
	tune_grpc();
	const std::vector<std::string> words(given + 1, given + count);
	const TlsIdentity tls = read_identity({words.at(3), words.at(4), words.at(5)}).value();
	Crowd crowd{words[0] == "etcd", std::stoul(words[1]), words[2], words.at(6),
		    grpc::SslCredentials({tls.ca, tls.key, tls.certificate})};
	std::vector<Watcher> watchers;
	while (watchers.size() < crowd.count) {
		const std::string id = text("watcher-", watchers.size());
		watchers.push_back({DialOrder(id, {[&] { return std::vector{crowd.address}; }})});
		v1::NodeFacts &node = *watchers.back().connect.mutable_node();
		node.set_node_id(id);
		node.set_version(crowd.version);
		node.set_heartbeat_ms(in_ms(heartbeat_max));
	}
	for (;; std::this_thread::sleep_for(50ms))
		for (Watcher &watcher : watchers)
			watcher.tick(crowd, SystemClock().now());
}
