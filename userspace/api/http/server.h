// Serves one route table on the HTTPS listener and the local Unix socket.
//
//   accept ─► TLS ─► read (limits) ─► route ─► authenticate ─► authorise ─► handle on a worker ─► write
#pragma once

#include "api/http/cluster.h"
#include "api/http/routes.h"
#include "base/address.h"
#include "store/identity/identity.h"

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <optional>

namespace neuwerk::api {

// The limits of a server. Tests shorten the timeouts.
struct ServerLimits {
	std::size_t body_bytes = 2'097'152;
	std::size_t policy_body_bytes = std::size_t{32} << 20; // routes that read a policy
	std::size_t header_bytes = 16 << 10;
	std::size_t connection_count = 4096; // the Unix socket may have 64 more
	std::size_t stream_count = 64;
	std::size_t worker_count = 64;            // writes wait for their fsync here, together
	std::size_t linger_bytes = 64 << 20;      // the most that is discarded of an unwanted body
	std::chrono::milliseconds header{10'000}; // TLS handshake; header from its first byte: slow loris
	std::chrono::milliseconds body{60'000};
	std::chrono::milliseconds idle{75'000};  // between requests of one connection
	std::chrono::milliseconds write{60'000}; // for each 256 KiB of a response
	std::chrono::milliseconds linger{5'000};
	std::chrono::milliseconds stream_comment{15'000}; // ": keep-alive" on a silent stream
	std::chrono::milliseconds stop{1'000};
	std::chrono::milliseconds certificate{10'000}; // between checks of the certificate
};

// Identifies the caller; see Identity::authenticate.
using Authenticate = std::function<Result<identity::Subject>(const identity::Credentials &)>;

// The location of the state that a request needs.
enum class StateLocation { here, soon_here, elsewhere };

struct StateRouting {
	std::function<StateLocation(const Request &)> locate; // on the I/O thread; empty: always here
	std::function<Response(PassedRequest)> route;         // handles `elsewhere`, on a worker
};

struct ServerOptions {
	std::optional<Endpoint> bind; // none: only the Unix socket is served, and no certificate is read
	std::string certificate_path, key_path; // PEM; read again when they change
	std::string unix_socket; // mode 0600; its peer is subject "local:root" with role admin; empty: none
	ServerLimits limits;
	std::function<void(const Exchange &)> on_exchange;
	std::function<void(const AuthOutcome &)> on_auth;
	Cluster *cluster = nullptr;  // nullptr: standalone; outlives the server
	bool passes_requests = true; // false: a follower answers 421 with the leader's address
	std::string closed = {};     // if not empty, every API request gets 503 with this reason
	// Replaces the certificate's files when due (renew_tls()). Each check calls it on a worker.
	std::function<Result<>()> renew_certificate = {};
	bool is_plain = false; // `bind` speaks HTTP without TLS
	StateRouting routing = {};
	// The metrics listener sends no headers for browsers, and closes without a response on a malformed
	// request.
	bool is_for_metrics = false;
};

// Safe from every thread.
class Server {
public:
	// Fails with "http bind 10.0.0.1:8443: Address already in use". Port 0 takes any free port.
	[[nodiscard]] static Result<std::unique_ptr<Server>>
	start(const ServerOptions &options, Routes routes, identity::Identity &identity);
	[[nodiscard]] static Result<std::unique_ptr<Server>> start(const ServerOptions &options,
								   Routes routes, Authenticate authenticate);
	[[nodiscard]] std::uint16_t port() const;
	// Reloads the certificate without waiting for the next check. Open connections keep the old one.
	// After an error the old one stays in use.
	[[nodiscard]] Result<> reload_certificate();
	// Authorises and handles a request that another member has forwarded, on the caller's thread. It
	// answers 508 instead of forwarding the request again.
	[[nodiscard]] Response answer(PassedRequest passed);
	// Does the same for a request that was routed here for its state, but may forward it to the leader.
	[[nodiscard]] Response answer_routed(PassedRequest passed);
	// Closes the listeners, lets exchanges finish for at most 1 s, joins the threads.
	void stop();
	~Server();

private:
	struct State;
	explicit Server(std::unique_ptr<State> state);
	[[nodiscard]] Response answer(PassedRequest passed, bool may_go_on);
	std::unique_ptr<State> state_;
};

} // namespace neuwerk::api
