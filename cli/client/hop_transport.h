// Sends API requests to a member's cluster listener, authenticated by the local node's certificate.
#pragma once

#include "base/files.h"
#include "client/transport.h"

#include <functional>
#include <memory>
#include <string>

namespace grpc {
class ChannelInterface;
} // namespace grpc

namespace neuwerk::cli {

inline constexpr const char *default_cluster_tls = "/var/lib/neuwerk/cluster/tls";

// Opens a channel to "10.0.0.2:9600", "[2001:db8::7]:9600" or "fw1.example.net:9600". The peer's certificate
// must cover that address or name. Fails if the local certificate is unreadable.
using Dial = std::function<Result<std::shared_ptr<grpc::ChannelInterface>>(const std::string &endpoint)>;
// TLS with node.key, node.crt and ca.crt of `directory`.
[[nodiscard]] Dial dial_by_tls(Files &files, std::string directory);

// Contacts options.target.cluster, and repeats a leader-only request at the leader. Streams are not
// supported.
[[nodiscard]] std::unique_ptr<Transport> hop_transport(TransportOptions options, Dial dial);

} // namespace neuwerk::cli
