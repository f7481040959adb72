// Plans the three files of a pair, and writes those that differ. config.yaml is the last one.
#include "features/pair/pair_setup.h"

#include "base/crypto/crypto.h"
#include "base/text.h"
#include "cluster/fabric/keys.h"
#include "controller/host/host.h"
#include "controller/modes/fabric/discovery.h"
#include "features/pair/address_check.h"
#include "features/pair/floating_layout.h"
#include "features/pair/keepalived_config.h"
#include "features/pair/pair_config.h"
#include "features/pair/planned_files.h"

namespace neuwerk::daemon {

namespace {

std::string pair_keys(const PairSetup &options)
{
	std::string keys;
	const auto add = [&](std::string_view key, const auto &value, const auto &format) {
		if (!value.empty())
			keys += text("  ", key, ": ", format(value), '\n');
	};
	const auto list = [](const std::vector<std::string> &items) { return yaml_scalars(items); };
	add("node", options.node, yaml_scalar);
	add("peer", options.peer, yaml_scalar);
	add("sync_peer", options.sync_peer, yaml_scalar);
	add("inside_addresses", options.inside_addresses, list);
	add("outside_addresses", options.outside_addresses, list);
	add("router_id", options.router_id, yaml_scalar);
	add("fabric", options.fabric, yaml_scalar);
	add("members", options.members, list);
	return options.is_unicast ? keys + "  unicast: true\n" : keys;
}

std::vector<std::string> address_words(const std::vector<Address> &addresses)
{
	std::vector<std::string> words;
	std::ranges::transform(addresses, std::back_inserter(words), format_address);
	return words;
}

// Returns the options that write this section.
PairSetup options_of(const PairConfig &pair)
{
	return {.node = text(pair.node),
		.peer = format_address(pair.peer),
		.sync_peer = pair.sync_peer == pair.peer ? "" : format_address(pair.sync_peer),
		.router_id = pair.router_id == PairConfig().router_id ? "" : text(pair.router_id),
		.inside_addresses = address_words(pair.inside_addresses),
		.outside_addresses = address_words(pair.outside_addresses),
		.members = address_words(pair.members),
		.fabric = pair.fabric == PairConfig::default_fabric ? "" : pair.fabric,
		.is_unicast = pair.is_unicast};
}

// The members of the present section stay. So do its other keys, if the options only add members.
PairSetup section_options(PairSetup options, const Result<Config> &present)
{
	const std::vector<std::string> added = std::exchange(options.members, {});
	const bool has_keys = !pair_keys(options).empty();
	if (present && present->of<PairConfig>().node != 0 && (has_keys || !added.empty())) {
		const PairSetup before = options_of(present->of<PairConfig>());
		options = has_keys ? options : before;
		options.members = before.members;
	}
	for (const std::string &member : added)
		if (std::ranges::count(options.members, member) == 0)
			options.members.push_back(member);
	return options;
}

Result<std::string> key_of_pair(Files &files, const std::string &path, const PairSetup &options,
				const PairConfig &pair)
{
	const std::string &source = options.key_file.empty() ? path : options.key_file;
	const auto saved = read_saved_text(files, source);
	if (!saved && saved.error().kind == ErrorKind::not_found && options.key_file.empty()) {
		if (pair.node == 1)
			return crypto::random_bytes(fabric::shared_key_bytes);
		return refuse(text("node 2 needs the key of node 1: copy ", path,
				   " from there, and pass the copy with --key-file"));
	}
	return saved.and_then(fabric::parse_shared_key).transform_error([&](const Error &error) {
		return Error{error.kind, text("key file ", source, ": ", error.what)};
	});
}

Result<std::vector<PlannedFile>> plan_pair_files(Files &files, const Config &config, const PairSetup &options)
{
	const auto &pair = config.of<PairConfig>();
	if (pair.node == 0)
		return refuse("the section `pair` is missing: specify --node, --peer, --inside-address and "
			      "--outside-address");
	const auto listeners = NW_TRY(find_listeners(config));
	const auto ports = NW_TRY(facts_of(config.dataplane));
	NW_TRY(check_pair_addresses(config, ports));
	const auto keepalived = NW_TRY(keepalived_config(config, ports, listeners.metrics));
	if (const auto old = files.read(options.keepalived_path);
	    old && !old->starts_with(keepalived_heading) && !options.may_replace)
		return fail(ErrorKind::conflict,
			    options.keepalived_path + " exists: use --replace, which keeps a copy");
	std::vector<PlannedFile> plan{{options.keepalived_path, keepalived}};
	if (pair.fabric != PairConfig::default_fabric)
		return plan;
	const std::string key_path = text(config.gossip.secrets_directory, '/', pair.fabric);
	return key_of_pair(files, key_path, options, pair).transform([&](const std::string &key) {
		plan.push_back({key_path, crypto::to_base64(key) + '\n', 0600});
		return plan;
	});
}

} // namespace

std::string with_pair_section(std::string_view yaml, const PairSetup &options)
{
	return replace_pair_section(yaml, "pair:\n" + pair_keys(options));
}

std::string peer_setup_command(const Config &config, const Facts &ports)
{
	const auto &pair = config.of<PairConfig>();
	const PairSetup own = options_of(pair);
	std::string line = text("neuwerkctl pair setup --node ", 3 - pair.node, " --peer ");
	const auto port = peer_port_of(config, ports);
	const auto own_address = port ? vrrp_source_on(ports[*port], config) : std::nullopt;
	line += text(own_address ? format_address(*own_address) : "ADDRESS",
		     pair.is_unicast ? " --unicast" : "");
	if (!own.sync_peer.empty()) {
		const auto source = source_towards({pair.sync_peer, PairConfig::fabric_port});
		line += " --sync-peer " + (source ? format_address(*source) : "ADDRESS");
	}
	for (const auto &[option, values] : {std::pair{" --inside-address ", &own.inside_addresses},
					     {" --outside-address ", &own.outside_addresses},
					     {" --member ", &own.members}})
		for (const std::string &value : *values)
			line += option + value;
	return text(line, own.router_id.empty() ? "" : " --router-id ", own.router_id,
		    own.fabric.empty() ? " --key-file pair.key" : "");
}

Result<std::string> set_up_pair(Files &files, const std::string &config_path, const PairSetup &options,
				ConfigSections sections)
{
	const auto present = read_config(files, config_path, {}, sections);
	const PairSetup section = section_options(options, present);
	const bool edits = !pair_keys(section).empty();
	const auto yaml = read_saved_text(files, config_path).transform([&](const std::string &old) {
		return edits ? with_pair_section(old, section) : old;
	});
	const auto config = yaml.and_then(
		[&](const std::string &content) { return parse_config(content, {}, sections); });
	if (!config && !config.error().what.starts_with("pair") && present)
		return refuse(config_path + " is not block-style YAML: add the section `pair` yourself, and "
					    "repeat the command without its keys");
	auto plan = config.and_then(
		[&](const Config &parsed) { return plan_pair_files(files, parsed, options); });
	if (!plan)
		return fail(plan.error().kind, "nothing was changed: " + plan.error().what);
	if (edits)
		plan->push_back({config_path, *yaml});
	const auto warnings = survey_pair_addresses(*config, facts_of(config->dataplane).value_or(Facts()));
	return write_files(files, *plan).transform([&](std::string report) {
		for (const std::string &warning : warnings)
			report += text("warning: ", warning, '\n');
		if (!edits)
			return report + "Next: systemctl restart keepalived, and neuwerkd too if config.yaml "
					"has changed\n";
		if (config->gossip.records_fabric == PairConfig::default_fabric)
			report += "The nodes share their accounts and policy. If both have a policy, that of "
				  "a running "
				  "pair stays, or else that of node 1. `neuwerkctl policy history` keeps the "
				  "other.\n";
		return report +
		       "Next: systemctl enable keepalived && systemctl restart neuwerkd keepalived\n";
	});
}

} // namespace neuwerk::daemon
