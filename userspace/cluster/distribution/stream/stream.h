// Implements Distribution.Stream with gRPC's callback API and mutual TLS. It needs no thread per stream, and
// exposes no gRPC type.
#pragma once

#include "base/address.h"
#include "base/event_loop.h"
#include "cluster/distribution/distribution.h"

#include <memory>
#include <string>

namespace neuwerk::distribution {

// PEM files. They may be replaced at any time: new connections use the current content.
struct TlsPaths {
	std::string certificate, key, ca;
};

struct TlsIdentity {
	std::string certificate, key, ca; // PEM
	std::string node_id;              // of the certificate; empty: it names none
	v1::CertificateValidity validity;
	std::string public_key;
	bool is_of_data_plane = false; // or of a relay
};
// The error names the file that is missing, is not PEM, or does not match the others.
[[nodiscard]] Result<TlsIdentity> read_identity(const TlsPaths &paths);

class StreamServer {
public:
	// Port 0 takes any free port. `distributor` outlives the server.
	[[nodiscard]] static Result<std::unique_ptr<StreamServer>>
	open(const Endpoint &bind, const TlsPaths &tls, Distributor &distributor);
	virtual ~StreamServer() = default; // ends every stream
	[[nodiscard]] virtual std::uint16_t port() const = 0;
};

// Used on the thread of `loop`, where it also delivers. It is destroyed when the loop has stopped.
class StreamClient : public Uplink {
public:
	[[nodiscard]] static std::unique_ptr<StreamClient> make(TlsPaths tls, EventLoop &loop);
	virtual void deliver_to(UplinkUser &user) = 0; // before the first dial
};

} // namespace neuwerk::distribution
