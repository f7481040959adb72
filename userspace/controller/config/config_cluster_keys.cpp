// Reads the sections `cluster` and `integration`, and the flags that override them.
#include "controller/config/config_cluster_keys.h"

#include "base/error_cause.h"
#include "base/node_endpoint.h"
#include "base/text.h"
#include "cluster/enrolment/enrolment.h"
#include "cluster/pki/pki.h"
#include "controller/config/config_distribution.h"
#include "controller/config/config_gossip.h"
#include "controller/config/config_sections.h"

#include <array>

namespace neuwerk::daemon {

namespace {

constexpr std::size_t seed_limit_count = 16;
constexpr std::uint32_t certificate_life_min_s = 60, certificate_life_max_s = 366 * 86'400;

Result<Endpoint> parse_bind(const std::string &written)
{
	auto endpoint = parse_ipv4_endpoint(written);
	if (endpoint && endpoint->port == 0)
		return refuse(text('\'', written, "': port 0 is not allowed; other nodes need a fixed port"));
	return endpoint;
}

// In its canonical spelling: gRPC compares it with the certificate's as text.
Result<std::string> parse_advertised(const std::string &written)
{
	return parse_node_endpoint(written).map(format_node_endpoint);
}

// Only the syntax is checked here. The name is resolved when the node joins.
Result<std::string> parse_seed(const std::string &written)
{
	const auto no_dns = [](const std::string &) -> Result<std::vector<cluster::ServiceTarget>> {
		return std::vector<cluster::ServiceTarget>{
			{.host = "a.service", .port = 1, .priority = 0, .weight = 0}};
	};
	if (const auto unfolded = cluster::unfold_seeds({written}, no_dns); !unfolded)
		return tl::unexpected(unfolded.error());
	return written;
}

Result<bool> parse_boolean(const std::string &written)
{
	if (written != "true" && written != "false")
		return refuse(text('\'', written, "' is not true or false"));
	return written == "true";
}

constexpr std::array profiles = {ClusterProfile::lan, ClusterProfile::reference, ClusterProfile::wan};

Result<ClusterProfile> parse_profile(const std::string &written)
{
	for (const ClusterProfile profile : profiles)
		if (written == profile_name(profile))
			return profile;
	return refuse(text('\'', written, "' is not lan, reference or wan"));
}

Result<ClusterRole> parse_role(const std::string &written)
{
	if (written == "standalone")
		return ClusterRole::standalone;
	if (written == "control_plane")
		return ClusterRole::control_plane;
	if (written == "data_plane")
		return ClusterRole::data_plane;
	return refuse(text('\'', written, "' is not standalone, control_plane or data_plane"));
}

template <typename Value>
using Parse = Result<Value> (*)(const std::string &);

// Reads the keys of the store from `cluster.store`, the canonical section, or from `cluster`.
class StoreSection {
public:
	StoreSection(ConfigReader &section, std::string path) : section_(section), path_(std::move(path)) {}

	template <typename Value>
	void take(std::string_view key, MaybeGiven<Value> &out, Parse<Value> parse)
	{
		section_.scalar(key, [&](const std::string &written) -> Result<> {
			auto value = parse(written);
			if (!value)
				return tl::unexpected(value.error());
			if (out)
				return twice(out->name);
			out = {std::move(*value), text(path_, '.', key)};
			return {};
		});
	}
	void take_list(std::string_view key, MaybeGiven<std::vector<std::string>> &out,
		       Parse<std::string> parse)
	{
		std::vector<std::string> list;
		section_.scalars(key, seed_limit_count, [&](const std::string &written) -> Result<> {
			auto value = parse(written);
			if (!value)
				return tl::unexpected(value.error());
			if (out)
				return twice(out->name);
			list.push_back(std::move(*value));
			return {};
		});
		if (!list.empty())
			out = {std::move(list), text(path_, '.', key)};
	}

private:
	static Result<> twice(const std::string &other)
	{
		return refuse(text("conflicts with ", other, ": use one of the two"));
	}
	ConfigReader &section_;
	std::string path_;
};

void read_store(ConfigReader &section, std::string path, ClusterKeys &out)
{
	StoreSection store(section, std::move(path));
	store.take("bind", out.bind, parse_bind);
	store.take("join_bind", out.join_bind, parse_bind);
	store.take("advertise", out.advertise, parse_advertised);
	store.take("allow_loopback", out.allow_loopback, parse_boolean);
	store.take_list("join_seed", out.join_seeds, parse_seed);
	store.take("data_dir", out.data_directory, parse_path);
	store.take("node_id_path", out.node_id_path, parse_path);
	store.take("token_path", out.token_path, parse_path);
	store.take("migrate_from_local", out.migrate_from_local, parse_boolean);
	store.take("migrate_force", out.migrate_force, parse_boolean);
	store.take("migrate_verify", out.migrate_verify, parse_boolean);
	store.take("profile", out.profile, parse_profile);
}

void read_integration(ConfigReader &integration, ClusterKeys &out)
{
	integration.section("membership", [&](ConfigReader &membership) {
		membership.number("min_voters", out.min_voters, 1, cluster::voter_limit_count);
		membership.number("desired_voters", out.desired_voters, 1, cluster::voter_limit_count);
		read_idle_membership(membership);
	});
	read_idle_integration(integration);
}

template <typename Value>
Result<> lay_over(const char *flag, const std::optional<std::string> &written, MaybeGiven<Value> &out,
		  Parse<Value> parse)
{
	if (!written)
		return {};
	auto value = parse(*written);
	if (!value)
		return fail(ErrorKind::invalid_argument, text(flag, ": ", value.error().what),
			    ErrorCause::invalid_flag);
	out = {std::move(*value), flag};
	return {};
}

Result<> lay_seeds_over(const std::vector<std::string> &written, ClusterKeys &keys)
{
	if (written.empty())
		return {};
	if (written.size() > seed_limit_count)
		return fail(ErrorKind::invalid_argument,
			    text("--join: ", written.size(), " seeds; the limit is ", seed_limit_count),
			    ErrorCause::invalid_flag);
	for (const std::string &seed : written)
		if (const auto parsed = parse_seed(seed); !parsed)
			return fail(ErrorKind::invalid_argument, text("--join: ", parsed.error().what),
				    ErrorCause::invalid_flag);
	keys.join_seeds = {written, "--join"};
	return {};
}

} // namespace

void read_cluster_keys(ConfigReader &top, ClusterKeys &out)
{
	top.section("cluster", [&](ConfigReader &cluster) {
		StoreSection(cluster, "cluster").take("role", out.role, parse_role);
		read_store(cluster, "cluster", out);
		cluster.number("certificate_life_s", out.certificate_life_s, certificate_life_min_s,
			       certificate_life_max_s);
		cluster.section("store",
				[&](ConfigReader &store) { read_store(store, "cluster.store", out); });
		read_label(cluster, "zone", out.zone);
		read_distribution(cluster, out);
	});
	top.section("integration", [&](ConfigReader &integration) { read_integration(integration, out); });
}

Result<> lay_over(const ClusterFlags &flags, ClusterKeys &keys)
{
	return lay_over("--cluster-bind", flags.bind, keys.bind, parse_bind)
		.and_then([&] {
			return lay_over("--cluster-join-bind", flags.join_bind, keys.join_bind, parse_bind);
		})
		.and_then([&] {
			return lay_over("--cluster-advertise", flags.advertise, keys.advertise,
					parse_advertised);
		})
		.and_then([&] { return lay_seeds_over(flags.join_seeds, keys); })
		.and_then([&] {
			return lay_over("--cluster-data-dir", flags.data_directory, keys.data_directory,
					parse_path);
		})
		.and_then([&] {
			return lay_over("--node-id-path", flags.node_id_path, keys.node_id_path, parse_path);
		})
		.and_then([&] {
			return lay_over("--bootstrap-token-path", flags.token_path, keys.token_path,
					parse_path);
		});
}

} // namespace neuwerk::daemon
