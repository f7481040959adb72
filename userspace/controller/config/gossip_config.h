// Declares the fabric settings, independent of the dialect of the file.
#pragma once

#include "base/clock.h"
#include "base/ip.h"

#include <optional>
#include <string>
#include <vector>

namespace neuwerk::daemon {

struct FabricAddress {
	std::string host; // a name, or an address without brackets
	std::uint16_t port = 0;
	bool is_websocket = false;
};

struct FabricConfig {
	std::string name;
	std::optional<Endpoint> bind, data_bind; // no `bind`: only `websocket` is used
	std::optional<FabricAddress> advertise;  // nullopt: `bind`, or the address towards the peers
	std::optional<FabricAddress> websocket;  // the API's listener as others reach it
	std::vector<FabricAddress> peers;
	std::vector<std::string> service_names; // for SRV
	std::optional<Endpoint> dns_server;     // nullopt: the system's
	Duration poll_interval = std::chrono::seconds(30);
	std::vector<std::string> keys; // as written, the primary first: see secret_name_of()
	std::string node_key_path;     // filled: <state>/fabric/node.key
	// Guarded events are trusted from these signers, in addition to those in this node's records.
	std::vector<std::string> signers; // Ed25519
	bool accepts_all_signers = false, has_event_acl = false;
	bool compresses = true, is_tcp_only = false, is_strict = false, requires_same_release = true;
	bool is_required = false; // for /ready

	static constexpr std::size_t signer_limit_count = 16;
};

struct CacheConfig {
	std::string name;
	std::string fabric; // empty: local to this node
};

struct GossipConfig {
	std::vector<FabricConfig> fabrics; // without those that are disabled
	std::vector<CacheConfig> caches;
	std::string records_fabric;  // empty: the node is in no leaderless cluster
	bool merges_records = false; // A node with its own records joins without `cluster merge`.
	std::string session_fabric;  // empty: the cookie is the token
	std::string routing_fabric;  // empty: no request goes over one
	std::string node_name;       // empty: the host's
	std::string zone;
	std::string secrets_directory = "/etc/neuwerk/secrets";
};

// NAME of "<secrets.NAME>"; nullopt: it is no reference.
[[nodiscard]] std::optional<std::string> secret_name_of(std::string_view written);
[[nodiscard]] bool has_literal_key(const FabricConfig &fabric);
[[nodiscard]] std::string format_fabric_address(const FabricAddress &address);

} // namespace neuwerk::daemon
