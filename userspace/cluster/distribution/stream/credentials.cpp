// Validates renewed TLS files before gRPC gets them. Its own file watcher aborts the process on an empty
// file.
#include "cluster/distribution/stream/credentials.h"

#include <grpc/grpc.h>
#include <grpc/grpc_security.h>

#include <chrono>
#include <mutex>
#include <tuple>
#include <utility>

namespace neuwerk::distribution {

namespace {

constexpr std::chrono::seconds reread_period{1}; // Thousands of handshakes can arrive at once.

class WatchedCredentials final : public grpc::ServerCredentials {
public:
	WatchedCredentials(TlsPaths paths, TlsIdentity identity)
	    : paths_(std::move(paths)), identity_(std::move(identity))
	{
	}

	void SetAuthMetadataProcessor(const std::shared_ptr<grpc::AuthMetadataProcessor> &) override {}

private:
	int AddPortToServer(const std::string &address, grpc_server *server) override
	{
		const std::unique_ptr<grpc_server_credentials, decltype(&grpc_server_credentials_release)>
			credentials(
				grpc_ssl_server_credentials_create_with_options(
					grpc_ssl_server_credentials_create_options_using_config_fetcher(
						GRPC_SSL_REQUEST_AND_REQUIRE_CLIENT_CERTIFICATE_AND_VERIFY,
						fetch, this)),
				grpc_server_credentials_release);
		return grpc_server_add_http2_port(server, address.c_str(), credentials.get());
	}

	// gRPC calls it when the port opens, and before each handshake.
	static grpc_ssl_certificate_config_reload_status fetch(void *context,
							       grpc_ssl_server_certificate_config **config)
	{
		auto &self = *static_cast<WatchedCredentials *>(context);
		const std::scoped_lock lock(self.mutex_);
		if (!std::exchange(self.is_first_fetch_, false) && !self.reread())
			return GRPC_SSL_CERTIFICATE_CONFIG_RELOAD_UNCHANGED;
		const grpc_ssl_pem_key_cert_pair pair{self.identity_.key.c_str(),
						      self.identity_.certificate.c_str()};
		*config = grpc_ssl_server_certificate_config_create(self.identity_.ca.c_str(), &pair, 1);
		return GRPC_SSL_CERTIFICATE_CONFIG_RELOAD_NEW;
	}

	// Returns whether the files have another valid identity.
	bool reread()
	{
		const auto now = std::chrono::steady_clock::now();
		if (now < next_read_)
			return false;
		next_read_ = now + reread_period;
		const auto contents = [](const TlsIdentity &each) {
			return std::tie(each.certificate, each.key, each.ca);
		};
		Result<TlsIdentity> read = read_identity(paths_);
		if (!read || contents(*read) == contents(identity_))
			return false;
		identity_ = std::move(*read);
		return true;
	}

	const TlsPaths paths_;
	std::mutex mutex_; // guards the members below
	TlsIdentity identity_;
	bool is_first_fetch_ = true;
	std::chrono::steady_clock::time_point next_read_;
};

} // namespace

Result<std::shared_ptr<grpc::ServerCredentials>> watched_credentials(const TlsPaths &paths)
{
	TlsIdentity identity = NW_TRY(read_identity(paths));
	return std::make_shared<WatchedCredentials>(paths, std::move(identity));
}

} // namespace neuwerk::distribution
