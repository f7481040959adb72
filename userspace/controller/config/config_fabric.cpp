// Reads one fabric: an entry of `fabrics` or `clusters` (Maverics), or `server.cluster` (knot).
#include "controller/config/config_distribution.h"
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

bool read_keys(ConfigReader &section, std::string_view key, FabricConfig &out)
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

void read_options(ConfigReader &section, FabricConfig &out)
{
	section.boolean("compression", out.compresses);
	section.boolean("tcp_only", out.is_tcp_only);
	section.boolean("strict_transport", out.is_strict);
	section.boolean("same_release", out.requires_same_release);
	section.boolean("required", out.is_required);
	out.has_event_acl = section.has("event_acl");
	section.scalars("event_acl", FabricConfig::signer_limit_count,
			[&](const std::string &written) -> Result<> {
				const auto key = crypto::from_base64(written);
				if (written == "members")
					out.accepts_all_signers = true;
				else if (key && key->size() == public_key_bytes)
					out.signers.push_back(*key);
				else
					return refuse(text('\'', written,
							   "' is neither `members` nor a signer as "
							   "`neuwerkctl fabric list` shows it"));
				return {};
			});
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
	read_interval(dns, "pollInterval", out.poll_interval, std::chrono::seconds(1), std::chrono::hours(1));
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
		encryption.section("nodeKey",
				   [&](ConfigReader &key) { read_path(key, "file", made.node_key_path); });
		need(encryption, "psk", read_keys(encryption, "psk", made));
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
	need(cluster, "key", read_keys(cluster, "key", made));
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
