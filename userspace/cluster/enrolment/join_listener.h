// Provides the join listener, a plaintext gRPC server that serves only Join. Also provides the service on the
// cluster listener through which nodes forward joins to the leader.
#pragma once

#include "base/result.h"
#include "cluster/enrolment/join_server.h"

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

namespace grpc {
class Service;
} // namespace grpc

namespace neuwerk::cluster {

// The maximum number of concurrent requests. Further requests wait in their connections.
inline constexpr int join_thread_limit_count = 8;
// The memory limit for all connections together.
inline constexpr std::size_t join_memory_limit_bytes = std::size_t{32} << 20;
// A connection without a request is closed after this.
inline constexpr std::chrono::milliseconds join_idle_limit{10'000};
// The grace period for running requests when the listener stops.
inline constexpr std::chrono::milliseconds join_stop_timeout{500};

// Called on the listener's threads, several at once. `source` is an address without port.
using JoinHandler = std::function<JoinAnswer(const JoinRequest &, const std::string &source)>;

class JoinListener {
public:
	// `bind`: "127.0.0.1:9601", "[::]:9601"; port 0: the kernel's choice. Fails with unavailable, naming
	// the address, when it is in use or not ours.
	[[nodiscard]] static Result<std::unique_ptr<JoinListener>> open(const std::string &bind,
									JoinHandler handler);
	~JoinListener(); // stops
	[[nodiscard]] std::uint16_t port() const;

private:
	struct State;
	explicit JoinListener(std::unique_ptr<State> state);
	std::unique_ptr<State> state_;
};

// Register the service with the cluster listener's server before that starts. It must outlive the server.
// `authorise` gets the PEM of the verified peer certificate (empty: none) and must accept only voters. Its
// error is returned to the peer.
[[nodiscard]] std::shared_ptr<grpc::Service>
make_join_forwarding(JoinHandler handler,
		     std::function<Result<>(const std::string &certificate_pem)> authorise);

// Extracts the address from a gRPC peer name: "ipv4:192.0.2.7:40000" or "ipv6:%5B2001:db8::7%5D:40000".
[[nodiscard]] std::string source_of_peer(const std::string &peer);

} // namespace neuwerk::cluster
