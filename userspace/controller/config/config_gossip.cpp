// Declares the fabrics of a node, and the features that use them: caches, sessions and routing.
#include "controller/config/config_gossip.h"

#include "base/spelling.h"
#include "base/text.h"
#include "cluster/fabric/keys.h"

#include <algorithm>

namespace neuwerk::daemon {

namespace {

constexpr std::size_t fabric_limit_count = 8, cache_limit_count = 32;

// False: the file turns fabrics off.
bool read_feature_flag(ConfigReader &top)
{
	bool is_on = true;
	const auto read = [&](const std::string &written) -> Result<> {
		is_on = written == "true" || written == "enabled";
		return is_on || written == "false" || written == "disabled"
			       ? Result<>()
			       : refuse(text('\'', written, "' is not true or false"));
	};
	top.section("features", [&](ConfigReader &features) {
		features.scalar("experimental.clusters", read);
		features.section("experimental",
				 [&](ConfigReader &experimental) { experimental.scalar("clusters", read); });
	});
	return is_on;
}

// A feature whose fabric is disabled is local to this node.
void settle_place(ConfigReader &section, std::string_view key, const FabricList &list, std::string &fabric)
{
	if (fabric.empty() || std::ranges::count(list.fabrics, fabric, &FabricConfig::name) != 0)
		return;
	if (std::ranges::count(list.disabled, fabric) == 0)
		section.refuse(key, text("there is no fabric named '", fabric, "' in clusters or fabrics"));
	fabric.clear();
}

void read_services_on(ConfigReader &top, const FabricList &list, GossipConfig &out)
{
	top.sections("caches", cache_limit_count, [&](ConfigReader &entry) {
		CacheConfig cache;
		const bool has_name = read_plain_name(entry, cache.name);
		cache.fabric = read_place(entry);
		settle_place(entry, "cluster", list, cache.fabric);
		if (!has_name && entry.finish())
			entry.refuse("", "name is missing");
		if (cache.name == "local_default" ||
		    std::ranges::count(out.caches, cache.name, &CacheConfig::name) != 0)
			entry.refuse("name", text('\'', cache.name, "' is taken"));
		out.caches.push_back(std::move(cache));
	});
	top.section("session", [&](ConfigReader &session) {
		session.section("store", [&](ConfigReader &store) {
			out.session_fabric = read_place(store);
			settle_place(store, "cluster", list, out.session_fabric);
		});
	});
	settle_place(top, top.is_section("http", "routing") ? "http" : "api", list, out.routing_fabric);
}

void settle(FabricConfig &fabric, Config &config)
{
	if (fabric.node_key_path.empty())
		fabric.node_key_path = config.paths.state + "/fabric/node.key";
	for (const std::string &key : fabric.keys)
		if (fabric::is_example_key(fabric::parse_shared_key(key).value_or("")))
			config.warnings.push_back(
				text("fabric ", fabric.name, ": ", fabric::example_key_warning));
	if (has_literal_key(fabric))
		config.warnings.push_back(
			text("fabric ", fabric.name,
			     ": its key is in the file in plain text: write <secrets.NAME> instead"));
	if (!fabric.websocket || config.http.bind || !config.management_interface.empty())
		return;
	config.http.bind = Endpoint{Address(), fabric.websocket->port};
	if (config.http.external_url.empty())
		config.http.external_url = "https" + format_fabric_address(*fabric.websocket).substr(3);
	config.warnings.push_back(text("fabric ", fabric.name, ": the API listens on ",
				       format_endpoint(*config.http.bind),
				       " for its WebSockets: http.bind names another address"));
}

void read_gossip(ConfigReader &top, Config &config, ConfigDraft &draft)
{
	GossipConfig &out = config.gossip;
	FabricList list;
	for (const std::string_view key : {"fabrics", "clusters"})
		top.sections(key, fabric_limit_count,
			     [&](ConfigReader &entry) { read_fabric_entry(entry, key == "clusters", list); });
	top.section("server", [&](ConfigReader &server) {
		read_label(server, "name", out.node_name);
		read_label(server, "zone", out.zone);
		server.section("cluster", [&](ConfigReader &cluster) { read_knot_cluster(cluster, list); });
	});
	if (!read_feature_flag(top))
		for (const FabricConfig &fabric : std::exchange(list.fabrics, {})) {
			list.disabled.push_back(fabric.name);
			config.warnings.push_back(text("fabric ", fabric.name,
						       " is off: features.experimental.clusters is false"));
		}
	read_services_on(top, list, out);
	if (std::ranges::count(list.disabled, list.records_fabric) == 0)
		out.records_fabric = list.records_fabric;
	out.fabrics = std::move(list.fabrics);
	config.of<FabricTags>() = std::move(list.tags);
	for (FabricConfig &fabric : out.fabrics)
		settle(fabric, config);
	draft.is_records_key_set = list.is_records_key_set;
}

} // namespace

bool read_plain_name(ConfigReader &section, std::string &out)
{
	return section.scalar("name", [&](const std::string &written) -> Result<> {
		out = written;
		return is_plain_name(written)
			       ? Result<>()
			       : refuse(text('\'', written, "': a name has ", plain_name_rule));
	});
}

void read_label(ConfigReader &section, std::string_view key, std::string &out)
{
	section.scalar(key, [&](const std::string &written) -> Result<> {
		if (!out.empty() && out != written)
			return refuse(text("another key says '", out, "': use one of the two"));
		out = written;
		return written.size() <= fabric::label_limit_bytes
			       ? Result<>()
			       : refuse(text("it has ", written.size(), " bytes, the limit is ",
					     fabric::label_limit_bytes));
	});
}

std::string read_place(ConfigReader &section)
{
	bool is_shared = false;
	std::string fabric;
	setting::choice(is_shared, {{"cluster", true}, {"local", false}}).read(section, "type");
	section.section("cluster", [&](ConfigReader &cluster) { read_plain_name(cluster, fabric); });
	if (fabric.empty() == is_shared && section.finish())
		section.refuse("", "`type: cluster` and `cluster.name` go together");
	return fabric;
}

bool is_of_fabric(const ConfigReader &top)
{
	return top.has("clusters") || top.has("fabrics") || top.is_section("server", "cluster");
}

// A node replicates its records in one way. Beside `cluster`, a knot file only adds a fabric.
Result<> settle_records(bool is_key_set, Config &config)
{
	if (config.gossip.records_fabric.empty() || (!config.cluster && !config.subscription))
		return {};
	if (is_key_set)
		return refuse(
			text("fabric ", config.gossip.records_fabric,
			     ": `records: true` conflicts with the section `cluster`: use one of the two"));
	config.gossip.records_fabric.clear();
	return {};
}

ConfigKeys gossip_keys(Config &config, ConfigDraft &draft)
{
	GossipConfig &out = config.gossip;
	const auto read = [&](ConfigReader &top, auto) { read_gossip(top, config, draft); };
	const auto label = [](const std::string &value) {
		return setting::string(text("up to ", fabric::label_limit_bytes, " bytes"))
			.shows(yaml_or_null(value));
	};
	std::vector<std::string> caches;
	for (const CacheConfig &cache : out.caches)
		caches.push_back(text("{name: ", yaml_scalar(cache.name),
				      cache.fabric.empty() ? ""
							   : text(", type: cluster, cluster: {name: ",
								  yaml_scalar(cache.fabric), '}'),
				      '}'));
	// clang-format off
	return join_keys({{
		{"server.name", label(out.node_name), "Name of this member.", {.fallback = "the hostname", .otherwise = "the host's"}},
		{"server.zone", label(out.zone), "Free-form zone label. Members in the same zone share DNS grants.", {.otherwise = "none", .aliases = {"cluster.zone"}}},
		{"fabrics", setting::entries(fabric_limit_count).shows(yaml_fabrics(config)).read_by(read), "The [fabrics](../cluster/fabric.md) that this node joins.", {.otherwise = "none", .aliases = {"clusters", "server.cluster"}}},
	}, fabric_entry_keys(), {
		{"features", KeyValue{"", R"({"type": "object", "properties": {"experimental.clusters": {"enum": [true, false, "enabled", "disabled"]}}})"}, ""},
		{"features.experimental.clusters", KeyValue{"`true`, `false`, `enabled` or `disabled`", R"({"enum": [true, false, "enabled", "disabled"]})"}, "`false` disables all fabrics. Maverics writes `experimental.clusters` as one key, which is accepted too.", {.fallback = "`true`", .status = KeyStatus::earlier}},
		{"caches", setting::entries(cache_limit_count).shows(yaml_list(caches)), "Named [caches](../cluster/fabric-sessions.md#caches)."},
		{"caches[].name", setting::string(std::string(plain_name_rule)), "Unique name of the cache. `local_default` is reserved.", {.fallback = "required"}},
		{"caches[].type", setting::choice({"local", "cluster"}).shows("local"), "With `cluster`, the members of a fabric share the cache."},
		{"caches[].cluster.name", setting::string("name"), "The fabric for `type: cluster`."},
		{"session.store.type", setting::choice({"local", "cluster"}).shows(out.session_fabric.empty() ? "local" : "cluster"), "With `cluster`, the members of a fabric share their [sessions](../cluster/fabric-sessions.md#sessions)."},
		{"session.store.cluster.name", setting::string("name").shows(yaml_or_null(out.session_fabric)), "The fabric for `type: cluster`.", {.is_hidden = out.session_fabric.empty()}},
		{"secrets.directory", setting::path(out.secrets_directory), "Directory of [secret](../cluster/fabric.md#secrets) files."},
	}});
	// clang-format on
}

} // namespace neuwerk::daemon
