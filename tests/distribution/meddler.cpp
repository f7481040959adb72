// Acts as a faulty relay with a valid certificate, for one stream at a time. FILE names the change to each
// bundle: flip, cut, forge or replay. Any other content leaves the bundles unchanged.
//
//   nw_meddler BIND PARENT CERTIFICATE KEY CA FILE      until it is killed
#include "base/crypto/crypto.h"
#include "cluster/distribution/stream/stream.h"

#include "neuwerk/v1/distribution.grpc.pb.h"

#include <grpcpp/grpcpp.h>

#include <thread>

using namespace neuwerk;
using namespace neuwerk::distribution;

namespace {

struct Meddler final : v1::Distribution::Service {
	std::unique_ptr<v1::Distribution::Stub> parent;
	std::string orders;
	std::mutex turn;
	std::optional<v1::SignedBundle> first;

	void meddle(v1::SignedBundle &wire)
	{
		first = first.value_or(wire);
		const std::string action = SystemFiles().read(orders).value_or("");
		v1::Manifest manifest;
		manifest.ParseFromString(wire.manifest());
		if (action == "flip")
			wire.mutable_document()->at(wire.document().size() / 2) ^= 1;
		else if (action == "cut")
			wire.mutable_document()->resize(wire.document().size() / 2);
		else if (action == "forge") // every hash is right
			wire = sign_bundle(manifest, {"default_policy: allow\nsource_groups: []\n"},
					   crypto::generate_signing_key().private_pkcs8)
				       ->wire;
		else if (action == "replay")
			wire = *first;
	}

	grpc::Status Stream(grpc::ServerContext *context,
			    grpc::ServerReaderWriter<v1::ControlMessage, v1::NodeMessage> *node) override
	{
		const std::scoped_lock lock(turn);
		grpc::ClientContext call;
		const auto stream = parent->Stream(&call);
		std::thread upwards([&] {
			for (v1::NodeMessage message; node->Read(&message);)
				stream->Write(message);
			call.TryCancel();
		});
		for (v1::ControlMessage message; stream->Read(&message); node->Write(message))
			if (message.has_bundle())
				meddle(*message.mutable_bundle());
		context->TryCancel();
		upwards.join();
		return stream->Finish();
	}
};

} // namespace

// NOLINTNEXTLINE(bugprone-exception-escape): wrong words end it
int main(int count, char **given)
{
	const std::vector<std::string> words(given + 1, given + count);
	Meddler meddler;
	meddler.orders = words.at(5);
	const TlsIdentity tls = read_identity({words[2], words[3], words[4]}).value();
	grpc::ChannelArguments direct;
	direct.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
	meddler.parent = v1::Distribution::NewStub(grpc::CreateCustomChannel(
		words[1], grpc::SslCredentials({tls.ca, tls.key, tls.certificate}), direct));
	grpc::SslServerCredentialsOptions options;
	options.pem_key_cert_pairs.push_back({tls.key, tls.certificate});
	grpc::ServerBuilder builder;
	builder.AddChannelArgument(GRPC_ARG_HTTP2_MAX_PING_STRIKES, 0);
	builder.AddListeningPort(words[0], grpc::SslServerCredentials(options))
		.RegisterService(&meddler)
		.BuildAndStart()
		->Wait();
}
