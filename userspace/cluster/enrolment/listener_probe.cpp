// Identifies a cluster listener with a TLS handshake that ends as soon as the peer's certificate arrives.
#include "cluster/enrolment/join_seeds.h"

#include "base/text.h"
#include "base/crypto/crypto.h"

#include <grpcpp/grpcpp.h>
#include <grpcpp/security/tls_credentials_options.h>

#include <chrono>
#include <mutex>
#include <utility>

namespace neuwerk::cluster {

namespace {

namespace tls = grpc::experimental;
using Deadline = std::chrono::system_clock::time_point;

// Written on gRPC's threads.
class Seen {
public:
	void set(std::string certificate_pem)
	{
		const std::lock_guard lock(mutex_);
		certificate_pem_ = std::move(certificate_pem);
	}
	[[nodiscard]] std::string take()
	{
		const std::lock_guard lock(mutex_);
		return std::exchange(certificate_pem_, {});
	}

private:
	std::mutex mutex_;
	std::string certificate_pem_;
};

class Onlooker final : public tls::ExternalCertificateVerifier {
public:
	explicit Onlooker(std::shared_ptr<Seen> seen) : seen_(std::move(seen)) {}

	bool Verify(tls::TlsCustomVerificationCheckRequest *request,
		    std::function<void(grpc::Status)> /*callback*/, grpc::Status *status) override
	{
		const grpc::string_ref certificate = request->peer_cert();
		seen_->set({certificate.data(), certificate.size()});
		*status = {grpc::StatusCode::CANCELLED, "seen"};
		return true;
	}
	void Cancel(tls::TlsCustomVerificationCheckRequest * /*request*/) override {}

private:
	const std::shared_ptr<Seen> seen_;
};

std::shared_ptr<grpc::ChannelCredentials> credentials(const std::shared_ptr<Seen> &seen)
{
	// gRPC requires a CA even without verification, and the system's CA bundle may be missing.
	static const auto nobody = crypto::create_ca("nobody", crypto::for_ever);
	if (!nobody)
		return nullptr;
	tls::TlsChannelCredentialsOptions options;
	options.set_certificate_provider(
		std::make_shared<tls::StaticDataCertificateProvider>(nobody->certificate_pem));
	options.watch_root_certs();
	options.set_verify_server_certs(false);
	options.set_check_call_host(false);
	options.set_certificate_verifier(tls::ExternalCertificateVerifier::Create<Onlooker>(seen));
	return tls::TlsCredentials(options);
}

void connect(grpc::Channel &channel, Deadline deadline)
{
	for (;;) {
		const grpc_connectivity_state state = channel.GetState(true);
		const bool is_over = state == GRPC_CHANNEL_READY || state == GRPC_CHANNEL_TRANSIENT_FAILURE ||
				     state == GRPC_CHANNEL_SHUTDOWN;
		if (is_over || !channel.WaitForStateChange(state, deadline))
			return;
	}
}

} // namespace

Result<NodeSubject> look_at_listener(const std::string &address)
{
	const auto seen = std::make_shared<Seen>();
	const auto how = credentials(seen);
	if (!how)
		return fail(ErrorKind::internal, "cluster listener: no TLS");
	grpc::ChannelArguments arguments;
	arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
	arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
	const auto channel = grpc::CreateCustomChannel(address, how, arguments);
	connect(*channel, std::chrono::system_clock::now() + listener_probe_timeout);
	const std::string certificate_pem = seen->take();
	if (certificate_pem.empty())
		return fail(ErrorKind::unavailable, text(address, ": no cluster listener answers there"));
	return subject_of(certificate_pem);
}

} // namespace neuwerk::cluster
