// Declares the settings of /etc/neuwerk/config.yaml, and defines each default once.
//
// docs/reference/config.md explains each key; userspace/packaging/config.yaml is a sample.
#pragma once

#include "abi/config.h"
#include "base/address.h"
#include "base/files.h"
#include "base/log.h"
#include "base/result.h"
#include "store/consensus/consensus.h"
#include "controller/config/gossip_config.h"
#include "dataplane/corridor.h"
#include "base/clock.h"

#include <any>
#include <cstdint>
#include <list>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::daemon {

inline constexpr const char *default_config_path = "/etc/neuwerk/config.yaml";

struct PolicyConfig {
	bool default_allow = false;    // what a document without default_policy means
	std::vector<Network> internal; // empty: the connected networks of the inside ports
	std::string file;              // empty: none
	bool binds_strictly = true;    // what a document without match_dns_binding means
	// The keys of dataplane.nat.groups. The source group at position i uses pool i + 1.
	std::vector<std::string> nat_groups = {};

	bool operator==(const PolicyConfig &) const = default;
};

// A source group that has its own external addresses.
struct NatGroup {
	std::string name;
	std::vector<Address> addresses;
};

struct NatConfig {
	std::uint16_t first_port = 0, last_port = 0; // 0: all ports that the host does not use
	bool is_endpoint_independent = false;
	std::vector<NatGroup> groups;
	std::vector<Address> inbound_addresses; // external addresses for port forwards
	bool is_floating = false;               // Another program puts the external addresses on the port.
	std::uint32_t pair_node = 0;            // 1 or 2: this node allocates from that half of the ports
	std::vector<Network> exempt = {};       // destinations without NAT
};

// The key `snat` of an uplink other than the first.
struct UplinkNat {
	std::string interface;
	bool is_shared = false;              // It uses the addresses of the first uplink.
	std::vector<Address> addresses = {}; // empty: its own
	bool is_default = false;             // The key is absent.
	bool is_untranslated = false;

	[[nodiscard]] bool is_automatic() const
	{
		return !is_shared && !is_untranslated && addresses.empty();
	}
};

struct DataplaneConfig {
	// At least one that is inside and one that is outside; a node of the Distribution plane may have
	// none.
	std::vector<dataplane::PortSpec> ports;
	nw_snat_mode snat_mode = NW_SNAT_AUTO;
	std::vector<Address> snat_addresses; // the default pool, with NW_SNAT_STATIC only
	NatConfig nat;
	std::vector<UplinkNat> uplinks = {}; // all but the first; empty without NAT
	nw_admission_limits admission = {.has_fair_shares = 1,
					 .flows = 0,
					 .translated_flows = 0,
					 .flows_per_group = 0,
					 .flows_per_source = 0,
					 .ports_per_source = 0,
					 .new_flows_per_source_s = 0,
					 .new_flows_per_group_s = 0};
	nw_timeouts timeouts = {
		.tcp_established_s = 7440,
		.tcp_half_open_s = 30,
		.tcp_transitory_s = 240,
		.tcp_closing_s = 60,
		.udp_s = 300,
		.udp_dns_s = 10,
		.icmp_s = 60,
		.zero = 0,
	};
	std::vector<dataplane::HostService> host_services;
	bool ipv6 = false;          // filtered and routed; otherwise dropped
	bool allow_lockout = false; // permits cutting off access to the host through the data ports
	dataplane::Sizes sizes;
	std::uint32_t misses_per_second = 100'000; // per CPU
	std::uint32_t miss_burst = 1'024;
	std::uint32_t events_per_second = 1'000; // per CPU
	bool run_poller = true, starts_quickly = false;
	std::string poller_binary; // empty: neuwerk-dataplane next to neuwerkd
};

struct HttpConfig {
	std::optional<Endpoint> bind;      // nullopt: default_port on the management address
	std::optional<Endpoint> advertise; // nullopt: bind
	std::string external_url;          // without a trailing slash; empty: https://<advertise>
	std::string tls_directory;         // filled: <state>/http-tls when the key is absent
	std::string certificate_path, key_path, ca_path; // empty: in tls_directory
	std::vector<std::string> tls_names;              // more SANs

	static constexpr std::uint16_t default_port = 8443;
};

struct MetricsConfig {
	std::optional<Endpoint> bind; // nullopt: default_port on the management address
	bool allow_public_bind = false;

	static constexpr std::uint16_t default_port = 8080;
};

struct PathsConfig {
	std::string state = "/var/lib/neuwerk";
	std::string run = "/run/neuwerk";
	std::string socket; // filled: <run>/neuwerkd.sock when the key is absent
	std::string bpffs = "/sys/fs/bpf/neuwerk";
};

// Sets how fast a dead leader is detected. `lan` needs disks that respond within 100 ms. `reference` has the
// timing of the earlier Rust implementation, and `wan` three times that.
enum class ClusterProfile { lan, reference, wan };

// Holds the settings of a cluster member.
struct ClusterConfig {
	Endpoint bind = {ipv4_loopback, default_port}; // the cluster listener
	std::optional<Endpoint> join_bind;             // nullopt: see join_bind_of
	std::string advertise;                         // "host:port" as the others reach `bind`; filled
	bool allow_loopback = false;                   // several nodes on one host
	// The join listeners of other nodes, as written (see cluster/enrolment/join_seeds.h). Without any,
	// this node creates the cluster unless it is already enrolled.
	std::vector<std::string> join_seeds;
	std::string data_directory; // filled: <state>/cluster when the key is absent
	std::string node_id_path;   // filled: <state>/node_id
	std::string token_path;     // filled: <state>/bootstrap-token
	bool migrate_from_local = false, migrate_force = false, migrate_verify = false;
	ClusterProfile profile = ClusterProfile::lan;
	// integration.membership; desired_voters is never the smaller one.
	std::uint32_t min_voters = 3, desired_voters = 3;
	std::uint32_t certificate_life_s = 90 * 86'400;

	static constexpr std::uint16_t default_port = 9600;
};
[[nodiscard]] Endpoint join_bind_of(const ClusterConfig &cluster); // without one: the port after bind's
[[nodiscard]] consensus::Timing timing_of(ClusterProfile profile);
[[nodiscard]] std::string_view profile_name(ClusterProfile profile);

// PEM files; all empty: what the cluster's CA has given this node.
struct StreamTlsConfig {
	std::string certificate, key, ca;
};

struct StreamListenerConfig {
	Endpoint bind; // filled
	bool serves_previous_minor = false;
	bool requires_node_uri = false;
};

// This member serves data planes.
struct PublicationConfig {
	StreamListenerConfig listener;
	StreamTlsConfig tls;
};

// This node is a data plane.
struct SubscriptionConfig {
	std::vector<std::string> parents, neighbours, join_seeds; // "host:port", or a name for SRV
	StreamTlsConfig tls;
	std::string cache_directory; // filled: <state>/cluster
	std::string token_path;      // filled: <state>/bootstrap-token
	std::string node_id;         // empty: the certificate's, else a random one
	std::string signing_key;     // 32 bytes; empty: the first one that a control plane sends
	std::string boot_policy;     // a file; empty: everything is denied
	Duration retry_interval = std::chrono::seconds(5);
	Duration heartbeat_interval = std::chrono::seconds(10);
	Duration max_offline{}; // 0: no limit
	std::optional<StreamListenerConfig> relay;
	std::string relay_advertise;
};

// A second listener of the API.
struct AdminConfig {
	Endpoint bind = {ipv4_loopback, 8081};
	bool has_tls = false;
};

// Holds the cluster flags of the command line, as written. Each overrides its key.
struct ClusterFlags {
	std::optional<std::string> bind, join_bind, advertise, data_directory, node_id_path, token_path;
	std::vector<std::string> join_seeds; // not empty: instead of those of the file

	bool operator==(const ClusterFlags &) const = default;
};

struct ConfigSection;
using ConfigSections = std::span<const ConfigSection *const>; // those of the components; see section.h

struct Config {
	std::string management_interface; // empty: the listeners are on loopback
	PolicyConfig policy;
	DataplaneConfig dataplane;
	HttpConfig http;
	MetricsConfig metrics;
	std::uint32_t policy_body_max_mib = 32;
	bool passes_requests = true;            // api.routing.enabled: to the leader; false: 421
	std::uint32_t free_space_min_mib = 256; // below: client writes are refused
	std::uint32_t kubernetes_grace_s = 300; // for which members outlast their source
	std::uint32_t grant_idle_alias_s = 0,
		      grant_sweep_alias_s = 0; // dataplane.dns_allowlist_*; 0: not set
	PathsConfig paths;
	std::optional<ClusterConfig> cluster;           // nullopt: standalone
	std::optional<PublicationConfig> publication;   // only with `cluster`
	std::optional<SubscriptionConfig> subscription; // only without
	std::optional<AdminConfig> admin;
	GossipConfig gossip;
	std::vector<Address> dns_upstreams; // set by the DNS component; empty: this node has no DNS proxy
	ClusterFlags flags;                 // the overrides, kept for a reload
	log::Level log_level = log::Level::info;
	std::vector<std::string> warnings; // about keys that have no effect, a line each
	ConfigSections sections;           // kept for a reload
	std::list<std::any> section_values;

	// Returns a component's settings. They have their defaults until its ConfigSection has read them.
	template <typename Values>
	[[nodiscard]] const Values &of() const
	{
		for (const std::any &each : section_values)
			if (const auto *values = std::any_cast<Values>(&each))
				return *values;
		static const Values defaults{};
		return defaults;
	}
	template <typename Values>
	[[nodiscard]] Values &of()
	{
		for (std::any &each : section_values)
			if (auto *values = std::any_cast<Values>(&each))
				return *values;
		return section_values.emplace_back().emplace<Values>();
	}
};

// Fails with invalid_argument; `what` is "<key path>: <what is wrong> (line N)", for example
// "dataplane.ports[1].side: 'left' is not inside, outside or both (line 12)", or "--cluster-bind: <what is
// wrong>".
[[nodiscard]] Result<Config> parse_config(std::string_view yaml, const ClusterFlags &flags = {},
					  ConfigSections sections = {});

// Reads and parses the file. An error names the file unless it is about a flag.
[[nodiscard]] Result<Config> read_config(Files &files, const std::string &path, const ClusterFlags &flags,
					 ConfigSections sections = {});

// Returns every key in its canonical spelling, with its value and origin. The text is an equivalent
// configuration that needs no flags. Fails like parse_config and read_config.
[[nodiscard]] Result<std::string> explain_config(std::string_view yaml, const ClusterFlags &flags = {},
						 ConfigSections sections = {});
[[nodiscard]] Result<std::string> read_explanation(Files &files, const std::string &path,
						   const ClusterFlags &flags, ConfigSections sections = {});

// Where the listeners are, once the management interface is known.
struct Listeners {
	Endpoint http;
	Endpoint metrics;
	Endpoint advertise;
	std::string external_url;
	std::vector<std::string> tls_names; // SANs in their order: management, advertise, http.tls_san
};
// `management` is the address of the management interface, if one is configured. Fails with invalid_argument
// if the metrics would be public and the configuration does not allow that.
[[nodiscard]] Result<Listeners> listeners_of(const Config &config, std::optional<Address> management);

[[nodiscard]] inline std::string poller_socket_of(const Config &config)
{
	return config.paths.run + "/dataplane.sock";
}

// The port that flows leave on: the first one with an outside. There is one unless there is no port.
[[nodiscard]] const dataplane::PortSpec &outside_port(const DataplaneConfig &config);
// Returns each address of dataplane.snat and dataplane.nat once, those of dataplane.snat first.
[[nodiscard]] std::vector<Address> configured_external_addresses(const DataplaneConfig &config);
[[nodiscard]] std::string_view side_name(nw_side side);
// The entry as YAML: "{proto: tcp, port: 22, side: inside}".
[[nodiscard]] std::string format_host_service(const dataplane::HostService &service);

} // namespace neuwerk::daemon
