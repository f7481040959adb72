// Declares and reads one fabric: an entry of `fabrics` or `clusters` (Maverics), or `server.cluster` (knot).
#include "controller/config/config_gossip.h"

#include "base/spelling.h"
#include "base/text.h"
#include "base/crypto/crypto.h"
#include "cluster/fabric/keys.h"

#include <algorithm>

namespace neuwerk::daemon {

namespace {

constexpr std::size_t peer_limit_count = 256, service_name_limit_count = 16, public_key_bytes = 32;

void need(ConfigReader &section, std::string_view key, bool is_there)
{
	if (!is_there && section.finish()) // A misspelt key is reported first.
		section.refuse("", text(key, " is missing"));
}

bool read_address(ConfigReader &section, std::string_view key,
		  const std::function<Result<>(const FabricAddress &)> &take)
{
	return section.scalar(key, [&](const std::string &written) {
		return parse_fabric_address(written).and_then(take);
	});
}

Result<> take_bind(const FabricAddress &given, std::optional<Endpoint> &out)
{
	const auto address = parse_address(given.host);
	if (!address || given.is_websocket)
		return refuse(text('\'', format_fabric_address(given),
				   "' is not an address of this host to listen on"));
	out = Endpoint{*address, given.port};
	return {};
}

Result<> check_reachable(const FabricAddress &given)
{
	if (const auto address = parse_address(given.host); address && address->is_unspecified())
		return refuse(text("other members cannot connect to ", given.host));
	return {};
}

Result<> take_advertised(const FabricAddress &given, FabricConfig &out)
{
	(given.is_websocket ? out.websocket : out.advertise) = given;
	return check_reachable(given);
}

Result<> take_peer(const FabricAddress &given, FabricConfig &out)
{
	out.peers.push_back(given);
	return check_reachable(given);
}

bool read_shared_keys(ConfigReader &section, std::string_view key, FabricConfig &out)
{
	section.scalars(key, fabric::shared_key_limit_count, [&](const std::string &written) -> Result<> {
		if (std::ranges::count(out.keys, written) != 0)
			return refuse("duplicate entry");
		out.keys.push_back(written);
		if (const auto name = secret_name_of(written))
			return is_plain_name(*name)
				       ? Result<>()
				       : refuse(text("the name of a secret has ", plain_name_rule));
		return fabric::parse_shared_key(written).map([](const std::string &) {});
	});
	return !out.keys.empty();
}

Result<> add_signer(FabricConfig &out, const std::string &written)
{
	const auto key = crypto::from_base64(written);
	if (written == "members")
		out.accepts_all_signers = true;
	else if (key && key->size() == public_key_bytes)
		out.signers.push_back(*key);
	else
		return refuse(
			text('\'', written,
			     "' is neither `members` nor a signer as `neuwerkctl fabric list` shows it"));
	return {};
}

// A knot file has these keys too.
ConfigKeys option_keys(FabricConfig &out)
{
	// clang-format off
	return {
		{"fabrics[].compression", setting::flag(out.compresses), "Compresses messages. Members can use different values.", {.aliases = {"server.cluster.compression"}}},
		{"fabrics[].tcp_only", setting::flag(out.is_tcp_only), "Uses TCP instead of UDP. Members can use different values.", {.aliases = {"server.cluster.tcp_only"}}},
		{"fabrics[].strict_transport", setting::flag(out.is_strict), "The node connects only over the transports (TCP, WebSocket) on which it also listens.", {.aliases = {"server.cluster.strict_transport"}}},
		{"fabrics[].same_release", setting::flag(out.requires_same_release), "Rejects members with a different major or minor version.", {.aliases = {"server.cluster.same_release"}}},
		{"fabrics[].required", setting::flag(out.is_required), "`/ready` fails while the node is not a member or none of its peers answers.", {.aliases = {"server.cluster.required"}}},
		{"fabrics[].event_acl", setting::string("signers").list(FabricConfig::signer_limit_count).parsed_by(std::bind_front(add_signer, std::ref(out))), "The [trusted signers](../cluster/fabric.md#who-is-trusted) besides this node's own. The value `members` trusts every node that has the shared key. A list without it turns [trust in the key](../cluster/fabric.md#trust-in-the-shared-key) off.", {.aliases = {"server.cluster.event_acl"}}},
	};
	// clang-format on
}

void read_options(ConfigReader &section, FabricConfig &out)
{
	read_keys(section, option_keys(out), "fabrics[].");
	out.has_event_acl = section.has("event_acl");
}

KeyValue poll_interval_value(FabricConfig &out)
{
	return setting::interval(out.poll_interval, std::chrono::seconds(1), std::chrono::hours(1));
}

void read_addresses_of(ConfigReader &addresses, bool needs_data, FabricConfig &out)
{
	const bool has_membership = read_address(addresses, "membership", [&](const FabricAddress &given) {
		return given.is_websocket ? take_advertised(given, out) : take_bind(given, out.bind);
	});
	const bool has_data = read_address(addresses, "data", [&](const FabricAddress &given) {
		return take_bind(given, out.data_bind);
	});
	for (const std::string_view key : {"advertise", "websocket"})
		read_address(addresses, key, [&](const FabricAddress &given) -> Result<> {
			if (given.is_websocket != (key == "websocket") || !out.bind)
				return refuse("`advertise` must be host:port and `websocket` a URL; both "
					      "require a `membership` that is not a URL");
			return take_advertised(given, out);
		});
	need(addresses, "membership", has_membership);
	need(addresses, "data", has_data || !needs_data || !out.bind);
	if (out.data_bind && out.bind == out.data_bind)
		out.data_bind.reset();
}

void read_services(ConfigReader &dns, FabricConfig &out)
{
	dns.scalar("dnsAddress", [&](const std::string &written) {
		const auto address = parse_address(written);
		return (address ? Endpoint{*address, 53} : parse_endpoint(written))
			.map([&](const Endpoint &server) { out.dns_server = server; });
	});
	poll_interval_value(out).read(dns, "pollInterval");
	dns.scalars("names", service_name_limit_count, [&](const std::string &written) -> Result<> {
		out.service_names.push_back(written);
		return written.starts_with('_')
			       ? Result<>()
			       : refuse(text('\'', written,
					     "' is not a name such as _neuwerk._tcp.example.net"));
	});
	need(dns, "names", !out.service_names.empty());
}

void read_discovery(ConfigReader &discovery, FabricConfig &out)
{
	std::string method;
	discovery.scalar("method", [&](const std::string &written) -> Result<> {
		method = written;
		return method == "static" || method == "srvdns"
			       ? Result<>()
			       : refuse(text('\'', written, "' is not static or srvdns"));
	});
	const auto read_endpoints = [&](ConfigReader &endpoints) {
		need(endpoints, "membership",
		     read_address(endpoints, "membership",
				  [&](const FabricAddress &given) { return take_peer(given, out); }));
	};
	const auto read_node = [&](ConfigReader &node) {
		need(node, "endpoints", node.section("endpoints", read_endpoints));
	};
	const bool has_list = discovery.section("static", [&](ConfigReader &list) {
		need(list, "nodes", list.sections("nodes", peer_limit_count, read_node));
	});
	const bool has_dns = discovery.section("srvDNS", [&](ConfigReader &dns) { read_services(dns, out); });
	need(discovery, "method", !method.empty());
	need(discovery, method == "static" ? "static" : "srvDNS", method == "static" ? has_list : has_dns);
	if (has_list && has_dns)
		discovery.refuse(method == "static" ? "srvDNS" : "static",
				 text("conflicts with method ", method));
}

void read_records_key(ConfigReader &section, const std::string &fabric, bool carries_records, FabricList &out)
{
	section.boolean("records", carries_records);
	if (!carries_records)
		return;
	if (!out.records_fabric.empty())
		section.refuse(
			"", text("fabric ", out.records_fabric,
				 " carries the records already: set `records` to false on one of the two"));
	out.records_fabric = fabric;
	out.is_records_key_set = section.has("records");
}

void add(ConfigReader &section, FabricConfig made, bool is_disabled, FabricList &out)
{
	if (std::ranges::count(out.fabrics, made.name, &FabricConfig::name) +
		    std::ranges::count(out.disabled, made.name) !=
	    0)
		return section.refuse("", text("there is another fabric named ", made.name));
	if (is_disabled)
		return out.disabled.push_back(made.name);
	for (const FabricConfig &other : out.fabrics)
		for (const auto &ours : {made.bind, made.data_bind})
			if (ours && (ours == other.bind || ours == other.data_bind))
				section.refuse("", text("fabric ", other.name, " listens on ",
							format_endpoint(*ours), " too"));
	out.fabrics.push_back(std::move(made));
}

} // namespace

ConfigKeys fabric_entry_keys()
{
	static FabricConfig defaults;
	const KeyValue address = setting::string("address");
	const KeyValue shared_keys = setting::string("keys").list(fabric::shared_key_limit_count);
	const KeyOptions required{.fallback = "required"}, earlier{.status = KeyStatus::earlier};
	// clang-format off
	return join_keys({{
		{"fabrics[].name", setting::string(std::string(plain_name_rule)), "It must be the same on every member.", required},
		{"fabrics[].disabled", setting::flag().shows("false"), "Disables the fabric. Caches and sessions that use it become local to the node."},
		{"fabrics[].addresses.membership", address, "UDP and TCP listen address. With a `wss://` URL, the fabric opens no port, and members connect to the API listener at that URL.", required},
		{"fabrics[].addresses.data", address, "TCP listen address for messages larger than 1,400 bytes."},
		{"fabrics[].addresses.advertise", address, "Address at which other members reach `membership`. The node follows changes made by DHCP or DNS, a late address and a changed route.", {.fallback = "the local address that faces the peers"}},
		{"fabrics[].addresses.websocket", setting::string("`wss://` URL"), "URL of the API listener, for members that cannot connect over UDP or TCP."},
		{"fabrics[].discovery.method", setting::choice({"static", "srvdns"}), "How the node finds other members. `static` needs `discovery.static`, and `srvdns` needs `discovery.srvDNS`."},
		{"fabrics[].discovery.static.nodes", setting::entries(peer_limit_count), "Some members of the fabric. The list can include this node."},
		{"fabrics[].discovery.static.nodes[].endpoints.membership", address, "Address of that member."},
		{"fabrics[].discovery.srvDNS.names", setting::string("SRV names").list(service_name_limit_count), "SRV names that list members. The node contacts them in the order of their priorities. While DNS is unavailable, the node uses the last result."},
		{"fabrics[].discovery.srvDNS.dnsAddress", setting::string("`ADDRESS` or `ADDRESS:PORT`"), "DNS server for the SRV lookups.", {.fallback = "the system's resolver"}},
		{"fabrics[].discovery.srvDNS.pollInterval", poll_interval_value(defaults), "Interval between SRV lookups."},
		{"fabrics[].encryption.psk", shared_keys, "Shared key, as 64 hexadecimal digits, 44 base64 characters or 32 plain characters. Prefer a [secret](../cluster/fabric.md#secrets) to a literal key. In a list, the primary key comes first.", required},
		{"fabrics[].encryption.nodeKey.file", setting::string("absolute path"), "Private key from which the member id is derived. The node creates it if it is missing.", {.fallback = "`<state>/fabric/node.key`"}},
		{"fabrics[].records", setting::flag().shows("false"), "The fabric replicates the policy, accounts and settings as a [leaderless cluster](../cluster/leaderless.md). Only one fabric can do so, and only on a node without the section `cluster`.", {.aliases = {"server.cluster.records"}}},
		{"server.cluster", setting::mapping("mapping"), "In a knot file, it defines one fabric named `default`. Its default port is 3100. Without the section `cluster`, `records` defaults to `true` there.", earlier},
		{"server.cluster.advertise_addr", address, "Address at which other members reach this node. With a `wss://` address, the API listens on that address's port on all interfaces, unless `http.bind` or a management interface is set.", earlier},
		{"server.cluster.bind_addr", address, "Listen address. Without it, the node listens on the port of `advertise_addr` on all addresses. One of the two keys is required.", earlier},
		{"server.cluster.peers", setting::string("addresses").list(peer_limit_count), "Addresses of some members.", earlier},
		{"server.cluster.key", shared_keys, "The shared key, written as in `fabrics[].encryption.psk`. It is required.", earlier},
		{"server.cluster.allow_leaf_nodes", setting::anything(), "It has no effect.", earlier},
	}, option_keys(defaults)});
	// clang-format on
}

void read_fabric_entry(ConfigReader &entry, bool is_of_clusters, FabricList &out)
{
	FabricConfig made;
	bool is_disabled = false;
	const bool has_name = read_plain_name(entry, made.name);
	entry.boolean("disabled", is_disabled);
	read_options(entry, made);
	read_records_key(entry, made.name, false, out);
	const bool has_addresses = entry.section("addresses", [&](ConfigReader &addresses) {
		read_addresses_of(addresses, is_of_clusters, made);
	});
	const bool has_discovery =
		entry.section("discovery", [&](ConfigReader &discovery) { read_discovery(discovery, made); });
	const bool has_encryption = entry.section("encryption", [&](ConfigReader &encryption) {
		encryption.section("nodeKey", [&](ConfigReader &key) {
			setting::path(made.node_key_path).read(key, "file");
		});
		need(encryption, "psk", read_shared_keys(encryption, "psk", made));
	});
	need(entry, "name", has_name);
	need(entry, "addresses", has_addresses);
	need(entry, "discovery", has_discovery || !is_of_clusters);
	need(entry, "encryption", has_encryption);
	add(entry, std::move(made), is_disabled, out);
}

void read_knot_cluster(ConfigReader &cluster, FabricList &out)
{
	FabricConfig made{.name = "default"};
	const bool has_address = read_address(cluster, "advertise_addr", [&](const FabricAddress &given) {
		return take_advertised(given, made);
	});
	read_address(cluster, "bind_addr",
		     [&](const FabricAddress &given) { return take_bind(given, made.bind); });
	cluster.scalars("peers", peer_limit_count, [&](const std::string &written) {
		return parse_fabric_address(written).and_then(
			[&](const FabricAddress &given) { return take_peer(given, made); });
	});
	cluster.pass_over("allow_leaf_nodes");
	read_options(cluster, made);
	read_records_key(cluster, made.name, true, out);
	need(cluster, "key", read_shared_keys(cluster, "key", made));
	need(cluster, "advertise_addr", has_address || made.bind);
	if (made.advertise && !made.bind) {
		const auto address = parse_address(made.advertise->host);
		made.bind = Endpoint{address && !address->is_ipv4() ? Address(Address::Bytes{}) : Address(),
				     made.advertise->port};
	}
	add(cluster, std::move(made), false, out);
}

std::optional<std::string> secret_name_of(std::string_view written)
{
	constexpr std::string_view opening = "<secrets.";
	if (!written.starts_with(opening) || !written.ends_with('>'))
		return std::nullopt;
	return std::string(written.substr(opening.size(), written.size() - opening.size() - 1));
}

bool has_literal_key(const FabricConfig &fabric)
{
	return !std::ranges::all_of(fabric.keys,
				    [](const std::string &key) { return secret_name_of(key).has_value(); });
}

} // namespace neuwerk::daemon
