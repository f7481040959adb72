// Serves the connections that the proxy accepts: it relays, intercepts or refuses each by the policy.
//
// The engine knows no maps, no configuration file and no privileges. Tests run it on loopback.
#pragma once

#include "abi/nat.h"
#include "base/clock.h"
#include "base/fd.h"
#include "policy/inspection/inspection.h"

#include <array>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>

namespace neuwerk::proxy {

class Flows;
struct FlowRecord;

// CAs that count only for some servers.
struct HostCa {
	std::vector<std::string> hosts; // entries as in match.hosts
	std::string pem;
};

struct Parent {
	std::vector<Endpoint> endpoints = {}; // none: connections fail
	std::string authorization = {};       // the value of Proxy-Authorization; empty: none
	std::vector<std::string> except_hosts = {};
	std::vector<Network> except_networks = {};
};

// How a client's connection to a server leaves.
struct Egress {
	std::optional<Address> source = {}; // nullopt: that of the Settings
	std::uint32_t ifindex = 0;          // 0: a device of the Settings
	std::uint32_t table_mark = 0;       // selects the routing table; 0: the host's own route
	bool is_untranslated = false;       // A forwarded connection would keep the client's address.
	std::uint16_t client_port = 0;      // not 0: `source` is the client's address, and this is its port

	auto operator<=>(const Egress &) const = default;
};

struct Settings {
	// The certificate that signs leaves, then the certificates that clients need besides their root.
	// Empty: there is no CA, and connections that a rule intercepts are reset.
	std::string ca_chain_pem = {}, ca_key_pem = {};
	bool verifies_upstream = true;
	std::vector<std::string> upstream_ca_pem = {}; // trusted besides the system's CAs
	std::vector<HostCa> host_cas = {};
	std::optional<Parent> parent = {};
	bool logs_requests = false, logs_queries = false;
	std::vector<std::string> secret_parameters =
		{};                     // SECRET=PARAMETER: the secret may fill it in a query
	bool answers_forbidden = false; // A denied request gets a 403 instead of a reset.
	std::string egress_device = {}; // of upstream sockets whose Egress names none; empty: any
	std::optional<Address> source_ipv4 = {}, source_ipv6 = {};
	std::vector<Address> own_addresses = {}; // never a destination
	bool allows_loopback = false;            // as a destination; only tests set it
	std::size_t connection_limit_count = 65536, client_connection_limit_count = 16384;
	std::size_t buffer_limit_bytes = 512 << 20; // Beyond it, the connections that hold most are reset.
	// The source ports of IPv4 connections. With a count of 0 the kernel chooses, as it does for IPv6.
	std::uint16_t first_source_port = 0, source_port_count = 0;
	std::uint16_t kernel_port_count = UINT16_MAX;
	// Excludes some of the source ports. It is called from every thread, and may be empty.
	std::function<bool(const Endpoint &source, const Endpoint &server)> is_used_by_snat = {};
	// Opens a non-blocking TCP socket that has a table mark, or may bind to another host's address. It is
	// called from every thread.
	std::function<Result<Fd>(int family, std::uint32_t mark, bool is_transparent)> open_marked_socket =
		{};
	bool keeps_client_address = false; // under any_resolver, for an untranslated Egress
	// Internal servers are reached through these devices, without NAT and without the parent.
	std::vector<std::string> inside_devices = {};
	std::function<bool(const Address &)> is_internal = [](const Address &) { return false; };
};

// The longest network that contains an address decides.
struct Block {
	Network network;
	Instant until; // A time in the past exempts the network from the blocks around it.
};

struct Secret {
	std::string value;
	std::vector<std::string> hosts; // No other server gets the value, whatever the policy says.
};
using Secrets = std::map<std::string, Secret, std::less<>>; // by name

// One decision on a connection or a request.
struct Report {
	const inspection::Connection &connection;
	const inspection::Verdict &verdict; // The engine's own refusals have the decision that led to them.
	std::uint32_t generation;
	std::string_view method = {}, path = {}; // empty for a whole connection; the path has no query
	bool is_repeated = false; // An earlier request of this connection was allowed for this name.
	// The client uses the explicit port. On the direct path, XDP or the DNS proxy would have reported
	// this.
	bool is_first_packet_denial = false;
};

// A server that a client has named on the explicit port.
struct Lookup {
	Address client;
	std::string name;
	std::uint16_t port;
	bool is_address_optional; // A parent proxy connects, so only a rule can need the address.
};

// One request or tunnel that has ended, for the access log.
struct RequestRecord {
	const model::Packet &packet;
	std::string_view method, host, path, query;
	unsigned status; // 0: the client got no response
	std::uint64_t bytes_out, bytes_in;
	Duration duration;
	bool is_refused;
	inspection::Reason reason;
	std::uint32_t generation;
	nw_decision decision;
};

// What a client may know of a name.
struct Resolution {
	std::vector<Address> addresses = {};
	std::string problem = {};               // why there is no address
	bool is_allowed = false;                // by the policy, also if the name has no address
	std::optional<nw_decision> denial = {}; // with the group and rule
};

// A client's first segment, which the listener has not seen yet.
struct HeldSyn {
	Endpoint client, server;
	std::string header; // of TCP, with its options
};

// Holds the SYNs of the transparent listeners. One thread uses it.
class SynSource {
public:
	virtual ~SynSource() = default;
	[[nodiscard]] virtual int fd() const = 0; // readable while take() has something
	[[nodiscard]] virtual std::vector<HeldSyn> take() = 0;
	virtual void release(const HeldSyn &syn) = 0; // to the listener
	virtual void reset(const HeldSyn &syn) = 0;
};

// All functions are called from every thread of the engine, and must not block.
struct Dependencies {
	std::function<inspection::Selection(const inspection::Connection &, bool is_granted)> select;
	std::function<std::uint32_t()> generation;
	// Gets every denial and audited denial, and each allowed request or relayed connection.
	std::function<void(const Report &)> report;
	using Resolved = std::function<void(Resolution)>;
	std::function<void(Lookup lookup, Resolved done)> resolve;
	std::function<Instant()> now = std::chrono::steady_clock::now; // for timeouts
	std::function<std::uint32_t()> sets_version = [] { return 0; };
	// The destination of `packet` is the server. A parent proxy is reached by the host's own route.
	std::function<Result<Egress>(const model::Packet &packet, bool is_parent)> egress_of =
		[](const model::Packet &, bool) { return Egress(); };
	std::function<nw_admission_limits()> limits = [] {
		return nw_admission_limits{.has_fair_shares = 1};
	};
	// Gets the start and the end of each connection to a server, except for probes.
	std::function<void(const FlowRecord &)> record = [](const FlowRecord &) {};
	// Gets the access log, if the settings ask for it.
	std::function<void(const RequestRecord &)> log = [](const RequestRecord &) {};

	// Changes whenever `select` may return something else.
	[[nodiscard]] std::uint32_t version() const
	{
		return generation() + sets_version();
	}
};

struct Counters {
	std::uint64_t open_connections = 0;
	std::uint64_t intercepted = 0, relayed = 0, plain_http = 0; // connections so far
	std::uint64_t allowed_requests = 0, denied_requests = 0;
	std::uint64_t bytes_to_servers = 0, bytes_to_clients = 0;
	std::uint64_t leaves_made = 0, probes = 0;
	std::array<std::uint64_t, std::size(inspection::reason_rows)> refusals = {}; // by Reason
};

enum class ListenerKind {
	transparent,    // The local address of an accepted socket is the client's destination.
	explicit_proxy, // Clients send CONNECT, or a request with an absolute URL.
};

// Safe from every thread.
class Engine {
public:
	Engine(Dependencies dependencies, unsigned thread_count);
	~Engine(); // resets all connections

	// Applies to new connections. On failure, the earlier settings stay.
	[[nodiscard]] Result<> configure(const Settings &settings);
	// Replaces the blocks. They also end open connections.
	void set_blocks(std::span<const Block> blocks);
	// Replaces the secrets of the injection rules, also for the next requests of open connections.
	void set_secrets(Secrets secrets);
	// Replaces the listeners of this kind. Open connections continue.
	void listen(ListenerKind kind, std::vector<Fd> listeners);
	// From then on, a client's handshake completes only after that with its server.
	void connect_first(std::shared_ptr<SynSource> syns);
	// Serves a connected socket whose destination is known.
	void serve(Fd client, const Endpoint &destination);

	// Makes a handshake with the connection's server and name, or reuses a recent or running one.
	// `done` gets null if it failed, and may be called from any thread.
	using Probed = std::function<void(std::shared_ptr<const inspection::ServerCertificate>)>;
	void probe(const inspection::Connection &connection, Probed done);

	[[nodiscard]] Counters counters() const;
	[[nodiscard]] Flows &flows();

private:
	class Workers;
	std::unique_ptr<Workers> workers_;
};

} // namespace neuwerk::proxy
