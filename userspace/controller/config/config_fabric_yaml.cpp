// Formats the fabrics for `config explain`.
#include "controller/config/config_gossip.h"

#include "base/crypto/crypto.h"
#include "base/text.h"

#include <algorithm>

namespace neuwerk::daemon {

namespace {

std::string address_words(const FabricConfig &fabric)
{
	const auto word = [](const char *key, const std::optional<FabricAddress> &address) {
		return address ? text(", ", key, ": ", yaml_scalar(format_fabric_address(*address))) : "";
	};
	if (!fabric.bind)
		return '{' + word("membership", fabric.websocket).substr(2) + '}';
	return text("{membership: ", yaml_or_null(fabric.bind), ", data: ", yaml_or_null(fabric.data_bind),
		    word("advertise", fabric.advertise), word("websocket", fabric.websocket), '}');
}

std::string discovery_words(const FabricConfig &fabric)
{
	if (!fabric.service_names.empty())
		return text("{method: srvdns, srvDNS: {dnsAddress: ", yaml_or_null(fabric.dns_server),
			    ", pollInterval: ", format_interval(fabric.poll_interval),
			    ", names: ", yaml_scalars(fabric.service_names), "}}");
	std::vector<std::string> nodes;
	for (const FabricAddress &peer : fabric.peers)
		nodes.push_back(
			text("{endpoints: {membership: ", yaml_scalar(format_fabric_address(peer)), "}}"));
	return text("{method: static, static: {nodes: ", yaml_list(nodes), "}}");
}

// Hides the encryption keys that are written in the file.
std::string fabric_words(const FabricConfig &fabric, bool carries_records)
{
	std::vector<std::string> keys, signers(fabric.accepts_all_signers ? 1 : 0, "members");
	for (const std::string &key : fabric.keys)
		keys.push_back(secret_name_of(key) ? key : "(hidden)");
	std::ranges::transform(fabric.signers, std::back_inserter(signers), crypto::to_base64);
	constexpr const char *next = ",\n   ";
	return text("\n  {name: ", yaml_scalar(fabric.name), ", records: ", yaml_boolean(carries_records),
		    next, "addresses: ", address_words(fabric), next, "discovery: ", discovery_words(fabric),
		    next, "encryption: {psk: ", yaml_scalars(keys),
		    ", nodeKey: {file: ", yaml_scalar(fabric.node_key_path), "}}", next,
		    "compression: ", yaml_boolean(fabric.compresses),
		    ", tcp_only: ", yaml_boolean(fabric.is_tcp_only),
		    ", strict_transport: ", yaml_boolean(fabric.is_strict), next,
		    "same_release: ", yaml_boolean(fabric.requires_same_release),
		    ", required: ", yaml_boolean(fabric.is_required),
		    fabric.has_event_acl ? ", event_acl: " + yaml_scalars(signers) : "", '}');
}

} // namespace

std::string yaml_fabrics(const GossipConfig &config)
{
	std::vector<std::string> fabrics;
	for (const FabricConfig &fabric : config.fabrics)
		fabrics.push_back(fabric_words(fabric, fabric.name == config.records_fabric));
	return fabrics.empty() ? "null" : yaml_list(fabrics);
}

} // namespace neuwerk::daemon
