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

enum class DiscoveryMethod { listed, dns, aws };
// The mapping below `discovery` that each method needs. The name of the method is its lower-case form.
constexpr std::pair<DiscoveryMethod, const char *> discovery_mappings[] = {
	{DiscoveryMethod::listed, "static"}, {DiscoveryMethod::dns, "srvDNS"}, {DiscoveryMethod::aws, "aws"}};

struct FabricDraft {
	FabricConfig made;
	DiscoveryMethod method = DiscoveryMethod::listed;
	InstanceTag tag = {};
	bool is_of_clusters = false, is_disabled = false, carries_records = false;
};

void need(ConfigReader &section, std::string_view key, bool is_there)
{
	if (!is_there && section.finish()) // A misspelt key is reported first.
		section.refuse("", text(key, " is missing"));
}

// A mapping that must have `key`.
KeyValue mapping_with(const char *key)
{
	return setting::mapping().checked_by(
		[key](ConfigReader &section) { need(section, key, section.has(key)); });
}

KeyValue address_value(FabricConfig &out, Result<> (*take)(const FabricAddress &, FabricConfig &),
		       const char *words = "address")
{
	return setting::string(words).parsed_by([&out, take](const std::string &written) {
		return parse_fabric_address(written).and_then(
			[&](const auto &given) { return take(given, out); });
	});
}

template <std::optional<Endpoint> FabricConfig::*Listener>
Result<> take_bind(const FabricAddress &given, FabricConfig &out)
{
	const auto address = parse_address(given.host);
	if (!address || given.is_websocket)
		return refuse(text('\'', format_fabric_address(given),
				   "' is not an address of this host to listen on"));
	out.*Listener = Endpoint{*address, given.port};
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

Result<> take_membership(const FabricAddress &given, FabricConfig &out)
{
	return given.is_websocket ? take_advertised(given, out) : take_bind<&FabricConfig::bind>(given, out);
}

template <bool IsWebsocket>
Result<> take_further_address(const FabricAddress &given, FabricConfig &out)
{
	if (given.is_websocket != IsWebsocket || !out.bind)
		return refuse("`advertise` must be host:port and `websocket` a URL; both "
			      "require a `membership` that is not a URL");
	return take_advertised(given, out);
}

std::string yaml_address(const std::optional<FabricAddress> &address)
{
	return yaml_or_null(address ? format_fabric_address(*address) : "");
}

// `config explain` hides the keys that are written in the file.
KeyValue shared_keys_value(FabricConfig &out)
{
	const auto parse = [&out](const std::string &written) -> Result<std::string> {
		if (std::ranges::count(out.keys, written) != 0)
			return refuse("duplicate entry");
		const auto name = secret_name_of(written);
		if (name && !is_plain_name(*name))
			return refuse(text("the name of a secret has ", plain_name_rule));
		return name ? written : fabric::parse_shared_key(written).transform([&](const auto &) {
			return written;
		});
	};
	const auto hide = [](const std::string &key) { return secret_name_of(key) ? key : "(hidden)"; };
	return setting::list(out.keys, fabric::shared_key_limit_count, "keys", parse, hide);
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
ConfigKeys option_keys(FabricDraft &draft)
{
	FabricConfig &out = draft.made;
	std::vector<std::string> signers(out.accepts_all_signers ? 1 : 0, "members");
	std::ranges::transform(out.signers, std::back_inserter(signers), crypto::to_base64);
	// clang-format off
	return {
		{"fabrics[].records", setting::flag(draft.carries_records), "The fabric replicates the policy, accounts and settings as a [leaderless cluster](../cluster/leaderless.md). Only one fabric can do so, and only on a node without the section `cluster`.", {.aliases = {"server.cluster.records"}, .after = "fabrics[].name"}},
		{"fabrics[].compression", setting::flag(out.compresses), "Compresses messages. Members can use different values.", {.aliases = {"server.cluster.compression"}}},
		{"fabrics[].tcp_only", setting::flag(out.is_tcp_only), "Uses TCP instead of UDP. Members can use different values.", {.aliases = {"server.cluster.tcp_only"}}},
		{"fabrics[].strict_transport", setting::flag(out.is_strict), "The node connects only over the transports (TCP, WebSocket) on which it also listens.", {.aliases = {"server.cluster.strict_transport"}}},
		{"fabrics[].same_release", setting::flag(out.requires_same_release), "Rejects members with a different major or minor version.", {.aliases = {"server.cluster.same_release"}}},
		{"fabrics[].required", setting::flag(out.is_required), "`/ready` fails while the node is not a member or none of its peers answers.", {.aliases = {"server.cluster.required"}}},
		{"fabrics[].event_acl", setting::string("signers").list(FabricConfig::signer_limit_count).parsed_by(std::bind_front(add_signer, std::ref(out))).shows(yaml_scalars(signers)), "The [trusted signers](../cluster/fabric-trust.md#who-is-trusted) besides this node's own. The value `members` trusts every node that has the shared key. A list without it turns [trust in the key](../cluster/fabric-trust.md#trust-in-the-shared-key) off.", {.aliases = {"server.cluster.event_acl"}, .is_hidden = !out.has_event_acl}},
	};
	// clang-format on
}

Result<Endpoint> parse_dns_server(const std::string &written)
{
	const auto address = parse_address(written);
	return address ? Endpoint{*address, 53} : parse_endpoint(written);
}

Result<std::string> parse_service_name(const std::string &written)
{
	if (!written.starts_with('_'))
		return refuse(text('\'', written, "' is not a name such as _neuwerk._tcp.example.net"));
	return written;
}

void check_discovery_method(ConfigReader &discovery, const FabricDraft &draft)
{
	const char *own = discovery_mappings[static_cast<std::size_t>(draft.method)].second;
	need(discovery, "method", discovery.has("method"));
	need(discovery, own, discovery.has(own));
	for (const auto &[method, mapping] : discovery_mappings)
		if (method != draft.method && discovery.has(mapping))
			discovery.refuse(mapping, text("conflicts with method ", lower(own)));
	if (draft.method == DiscoveryMethod::aws && draft.made.websocket && !draft.made.bind)
		discovery.refuse("method", "aws needs an addresses.membership with a port, and not a URL");
}

ConfigKeys discovery_keys(FabricDraft &draft)
{
	FabricConfig &out = draft.made;
	const auto check_method = [&draft](ConfigReader &discovery) {
		check_discovery_method(discovery, draft);
	};
	std::vector<std::pair<std::string, DiscoveryMethod>> methods;
	for (const auto &[method, mapping] : discovery_mappings)
		methods.emplace_back(lower(mapping), method);
	const KeyValue poll_interval =
		setting::interval(out.poll_interval, std::chrono::seconds(1), std::chrono::hours(1));
	const bool uses_dns = draft.method == DiscoveryMethod::dns;
	const auto read_node = [&draft](ConfigReader &node) {
		read_keys(node, discovery_keys(draft), "fabrics[].discovery.static.nodes[].");
		need(node, "endpoints", node.has("endpoints"));
	};
	std::vector<std::string> nodes;
	for (const FabricAddress &peer : out.peers)
		nodes.push_back(text("{endpoints: {membership: ", yaml_address(peer), "}}"));
	const auto need_names = [&out](ConfigReader &dns) { need(dns, "names", !out.service_names.empty()); };
	// clang-format off
	return join_keys({{
		{"fabrics[].discovery", setting::mapping().checked_by(check_method), ""},
		{"fabrics[].discovery.method", setting::choice(draft.method, methods), "How the node finds other members. `static` needs `discovery.static`, `srvdns` needs `discovery.srvDNS`, and `aws` needs `discovery.aws`.", {.fallback = "none"}},
		{"fabrics[].discovery.static", mapping_with("nodes"), ""},
		{"fabrics[].discovery.static.nodes", setting::entries(peer_limit_count, read_node).shows(yaml_list(nodes)), "Some members of the fabric. The list can include this node.", {.is_hidden = draft.method != DiscoveryMethod::listed}},
		{"fabrics[].discovery.static.nodes[].endpoints", mapping_with("membership"), ""},
		{"fabrics[].discovery.static.nodes[].endpoints.membership", address_value(out, take_peer), "Address of that member."},
		{"fabrics[].discovery.srvDNS", setting::mapping().checked_by(need_names), ""},
		{"fabrics[].discovery.srvDNS.names", setting::list(out.service_names, service_name_limit_count, "SRV names", parse_service_name), "SRV names that list members. The node contacts them in the order of their priorities. While DNS is unavailable, the node uses the last result.", {.after = "fabrics[].discovery.srvDNS.pollInterval", .is_hidden = !uses_dns}},
		{"fabrics[].discovery.srvDNS.dnsAddress", setting::parsed(out.dns_server, "`ADDRESS` or `ADDRESS:PORT`", parse_dns_server).shows(yaml_or_null(out.dns_server)), "DNS server for the SRV lookups.", {.fallback = "the system's resolver", .is_hidden = !uses_dns}},
		{"fabrics[].discovery.srvDNS.pollInterval", poll_interval, "Interval between SRV lookups.", {.is_hidden = !uses_dns}},
	}, hidden_if(draft.method != DiscoveryMethod::aws, join_keys({instance_tag_keys("fabrics[].discovery.aws", draft.tag), {
		{"fabrics[].discovery.aws.pollInterval", poll_interval, "Interval between listings of the instances."},
	}}))});
	// clang-format on
}

ConfigKeys entry_keys(FabricDraft &draft)
{
	FabricConfig &out = draft.made;
	const auto read_name = [&out](ConfigReader &entry, auto) { read_plain_name(entry, out.name); };
	const auto check_addresses = [&](ConfigReader &addresses) {
		need(addresses, "membership", addresses.has("membership"));
		need(addresses, "data", out.data_bind || !draft.is_of_clusters || !out.bind);
		if (out.bind == out.data_bind)
			out.data_bind.reset();
	};
	const auto need_key = [&out](ConfigReader &encryption) {
		need(encryption, "psk", !out.keys.empty());
	};
	const KeyOptions required{.fallback = "required"};
	// clang-format off
	return join_keys({{
		{"fabrics[].name", setting::string(std::string(plain_name_rule)).read_by(read_name).shows(yaml_scalar(out.name)), "It must be the same on every member.", required},
		{"fabrics[].disabled", setting::flag(draft.is_disabled), "Disables the fabric. Caches and sessions that use it become local to the node.", {.is_hidden = true}},
		{"fabrics[].addresses", setting::mapping().checked_by(check_addresses), ""},
		{"fabrics[].addresses.membership", address_value(out, take_membership).shows(out.bind ? yaml_or_null(out.bind) : yaml_address(out.websocket)), "UDP and TCP listen address. With a `wss://` URL, the fabric opens no port, and members connect to the API listener at that URL.", required},
		{"fabrics[].addresses.data", address_value(out, take_bind<&FabricConfig::data_bind>).shows(yaml_or_null(out.data_bind)), "TCP listen address for messages larger than 1,400 bytes.", {.is_hidden = !out.bind}},
		{"fabrics[].addresses.advertise", address_value(out, take_further_address<false>).shows(yaml_address(out.advertise)), "Address at which other members reach `membership`. The node follows changes made by DHCP or DNS, a late address and a changed route.", {.fallback = "the local address that faces the peers", .is_hidden = !out.bind || !out.advertise}},
		{"fabrics[].addresses.websocket", address_value(out, take_further_address<true>, "`wss://` URL").shows(yaml_address(out.websocket)), "URL of the API listener, for members that cannot connect over UDP or TCP.", {.is_hidden = !out.bind || !out.websocket}},
	}, discovery_keys(draft), {
		{"fabrics[].encryption", setting::mapping().checked_by(need_key), ""},
		{"fabrics[].encryption.psk", shared_keys_value(out), "Shared key, as 64 hexadecimal digits, 44 base64 characters or 32 plain characters. Prefer a [secret](../cluster/fabric.md#secrets) to a literal key. In a list, the primary key comes first.", required},
		{"fabrics[].encryption.nodeKey.file", setting::path(out.node_key_path), "Private key from which the member id is derived. The node creates it if it is missing.", {.fallback = "`<state>/fabric/node.key`"}},
	}});
	// clang-format on
}

ConfigKeys knot_keys(FabricConfig &out)
{
	const KeyOptions earlier{.status = KeyStatus::earlier};
	const KeyValue peers = setting::string("addresses")
				       .list(peer_limit_count)
				       .parsed_by(address_value(out, take_peer).parse);
	// clang-format off
	return {
		{"server.cluster", setting::mapping("mapping"), "In a knot file, it defines one fabric named `default`. Its default port is 3100. Without the section `cluster`, `records` defaults to `true` there.", earlier},
		{"server.cluster.advertise_addr", address_value(out, take_advertised), "Address at which other members reach this node. With a `wss://` address, the API listens on that address's port on all interfaces, unless `http.bind` or a management interface is set.", earlier},
		{"server.cluster.bind_addr", address_value(out, take_bind<&FabricConfig::bind>), "Listen address. Without it, the node listens on the port of `advertise_addr` on all addresses. One of the two keys is required.", earlier},
		{"server.cluster.peers", peers, "Addresses of some members.", earlier},
		{"server.cluster.key", shared_keys_value(out), "The shared key, written as in `fabrics[].encryption.psk`. It is required.", earlier},
		{"server.cluster.allow_leaf_nodes", setting::anything(), "It has no effect.", earlier},
	};
	// clang-format on
}

// Reads the keys that both dialects have. At most one fabric carries the records.
void read_options(ConfigReader &section, FabricDraft &draft, FabricList &out)
{
	read_keys(section, option_keys(draft), "fabrics[].");
	draft.made.has_event_acl = section.has("event_acl");
	if (!draft.carries_records)
		return;
	if (!out.records_fabric.empty())
		section.refuse(
			"", text("fabric ", out.records_fabric,
				 " carries the records already: set `records` to false on one of the two"));
	out.records_fabric = draft.made.name;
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
	FabricDraft defaults;
	return read_elsewhere(
		join_keys({entry_keys(defaults), knot_keys(defaults.made), option_keys(defaults)}));
}

std::string yaml_fabrics(const Config &config)
{
	const auto &tags = config.of<FabricTags>().by_fabric;
	std::vector<std::string> entries;
	for (const FabricConfig &fabric : config.gossip.fabrics) {
		FabricDraft draft{.made = fabric,
				  .carries_records = fabric.name == config.gossip.records_fabric};
		if (!fabric.service_names.empty())
			draft.method = DiscoveryMethod::dns;
		if (const auto tag = tags.find(fabric.name); tag != tags.end()) {
			draft.method = DiscoveryMethod::aws;
			draft.tag = tag->second;
		}
		entries.push_back("\n  " + yaml_entry(join_keys({entry_keys(draft), option_keys(draft)}),
						      {"addresses", "discovery", "encryption", "compression",
						       "same_release"}));
	}
	return entries.empty() ? "null" : yaml_list(entries);
}

void read_fabric_entry(ConfigReader &entry, bool is_of_clusters, FabricList &out)
{
	FabricDraft draft{.is_of_clusters = is_of_clusters};
	read_keys(entry, entry_keys(draft), "fabrics[].");
	read_options(entry, draft, out);
	need(entry, "name", entry.has("name"));
	need(entry, "addresses", entry.has("addresses"));
	need(entry, "discovery", entry.has("discovery") || !is_of_clusters);
	need(entry, "encryption", entry.has("encryption"));
	if (draft.method == DiscoveryMethod::aws)
		out.tags.by_fabric[draft.made.name] = draft.tag;
	add(entry, std::move(draft.made), draft.is_disabled, out);
}

void read_knot_cluster(ConfigReader &cluster, FabricList &out)
{
	FabricDraft draft{.made = {.name = "default"}, .carries_records = true};
	FabricConfig &made = draft.made;
	read_keys(cluster, knot_keys(made), "server.cluster.");
	read_options(cluster, draft, out);
	need(cluster, "key", !made.keys.empty());
	need(cluster, "advertise_addr", cluster.has("advertise_addr") || made.bind);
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
