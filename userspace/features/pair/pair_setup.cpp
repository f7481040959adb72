// Plans the three files of a pair, and writes those that differ. config.yaml is the last one.
#include "features/pair/pair_setup.h"

#include "base/crypto/crypto.h"
#include "base/saved_text.h"
#include "base/spelling.h"
#include "base/text.h"
#include "cluster/fabric/keys.h"
#include "controller/host/host.h"
#include "features/pair/keepalived_config.h"
#include "features/pair/pair_config.h"

#include <sys/stat.h>

#include <sstream>

namespace neuwerk::daemon {

namespace {

struct PlannedFile {
	std::string path, content;
	mode_t mode = 0644; // of a new file
};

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
	return keys;
}

Result<std::string> read_saved_text(Files &files, const std::string &path)
{
	return files.read(path).and_then([](const std::string &bytes) {
		std::string converted;
		return utf8_of(bytes, converted).map([](std::string_view content) {
			return std::string(content);
		});
	});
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
	return saved.and_then(fabric::parse_shared_key).map_error([&](const Error &error) {
		return Error{error.kind, text("key file ", source, ": ", error.what)};
	});
}

Result<std::vector<PlannedFile>> plan_pair_files(Files &files, const Config &config, const PairSetup &options)
{
	const auto &pair = config.of<PairConfig>();
	if (pair.node == 0)
		return refuse("the section `pair` is missing: specify --node, --peer, --inside-address and "
			      "--outside-address");
	const auto keepalived = find_listeners(config).and_then([&](const Listeners &listeners) {
		return facts_of(config.dataplane).and_then([&](const Facts &ports) {
			return keepalived_config(config, ports, listeners.metrics);
		});
	});
	if (!keepalived)
		return tl::unexpected(keepalived.error());
	if (const auto old = files.read(options.keepalived_path);
	    old && !old->starts_with(keepalived_heading) && !options.may_replace)
		return fail(ErrorKind::conflict,
			    options.keepalived_path + " exists: use --replace, which keeps a copy");
	std::vector<PlannedFile> plan{{options.keepalived_path, *keepalived}};
	if (pair.fabric != PairConfig::default_fabric)
		return plan;
	const std::string key_path = text(config.gossip.secrets_directory, '/', pair.fabric);
	return key_of_pair(files, key_path, options, pair).map([&](const std::string &key) {
		plan.push_back({key_path, crypto::to_base64(key) + '\n', 0600});
		return plan;
	});
}

Result<std::string> write_planned(Files &files, const PlannedFile &file)
{
	const auto old = files.read(file.path);
	if (old == file.content)
		return file.path + " is up to date\n";
	struct stat before = {};
	const mode_t mode = stat(file.path.c_str(), &before) == 0 ? before.st_mode & file.mode : file.mode;
	return (old ? write_whole(files, file.path + ".before-pair", *old)
		    : make_directories(directory_of(file.path)))
		.and_then([&] { return write_whole(files, file.path, file.content, mode); })
		.map([&] { return file.path + " is written\n"; });
}

} // namespace

std::string with_pair_section(std::string_view yaml, const PairSetup &options)
{
	std::string out, section = "pair:\n" + pair_keys(options);
	std::istringstream lines{std::string(yaml)};
	bool is_in_section = false;
	for (std::string line; std::getline(lines, line);) {
		const bool is_remark = is_blank(line) || line.starts_with('#');
		if (!is_remark && !line.starts_with(' '))
			is_in_section = line.starts_with("pair:");
		out += is_in_section && !is_remark ? std::exchange(section, "") : line + '\n';
	}
	return out + section;
}

Result<std::string> set_up_pair(Files &files, const std::string &config_path, const PairSetup &options,
				ConfigSections sections)
{
	const bool edits = !pair_keys(options).empty();
	const auto yaml = read_saved_text(files, config_path).map([&](const std::string &old) {
		return edits ? with_pair_section(old, options) : old;
	});
	const auto config = yaml.and_then(
		[&](const std::string &content) { return parse_config(content, {}, sections); });
	if (!config && !config.error().what.starts_with("pair") &&
	    read_config(files, config_path, {}, sections))
		return refuse(config_path + " is not block-style YAML: add the section `pair` yourself, and "
					    "repeat the command without its keys");
	auto plan = config.and_then(
		[&](const Config &parsed) { return plan_pair_files(files, parsed, options); });
	if (!plan)
		return fail(plan.error().kind, "nothing was changed: " + plan.error().what);
	if (edits)
		plan->push_back({config_path, *yaml});
	std::string report;
	for (const PlannedFile &file : *plan) {
		const auto line = write_planned(files, file);
		if (!line)
			return fail(line.error().kind,
				    line.error().what + "; repeat the command to write the remaining files");
		report += *line;
	}
	if (config->gossip.records_fabric == PairConfig::default_fabric)
		report += "The nodes share their accounts and policy. If both have a policy, the newer one "
			  "applies.\n";
	return report + "Next: systemctl enable keepalived && systemctl restart neuwerkd keepalived\n";
}

} // namespace neuwerk::daemon
