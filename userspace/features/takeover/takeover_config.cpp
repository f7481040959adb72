// Parses the ids of route tables and of the elastic address.
#include "features/takeover/takeover_config.h"

#include "base/text.h"

#include <unistd.h>

#include <algorithm>

namespace neuwerk::takeover {

namespace {

using daemon::refuse;

constexpr std::size_t id_digit_limit_count = 32;

bool is_resource_id(std::string_view id, std::string_view prefix)
{
	return id.starts_with(prefix) && id.size() > prefix.size() &&
	       id.size() <= prefix.size() + id_digit_limit_count &&
	       id.find_first_not_of("0123456789abcdef", prefix.size()) == std::string_view::npos;
}

Result<TableRoute> parse_table_route(const std::string &written)
{
	const std::size_t space = written.find(' ');
	const std::string table = written.substr(0, space);
	if (!is_resource_id(table, "rtb-"))
		return refuse(text('\'', table, "' is not the id of a route table, such as rtb-0a1b2c3d"));
	return parse_network(space == std::string::npos ? "0.0.0.0/0" : written.substr(space + 1))
		.transform([&](const Network &destination) {
			return TableRoute{table, destination};
		});
}

Result<std::string> parse_allocation(const std::string &written)
{
	if (!is_resource_id(written, "eipalloc-"))
		return refuse(text('\'', written, "' is not an allocation id, such as eipalloc-0a1b2c3d"));
	return written;
}

} // namespace

std::string format_route(const TableRoute &route)
{
	return text(route.table, ' ', format_network(route.destination));
}

std::string TakeoverConfig::conflict() const
{
	if (!command.empty() && (!routes.empty() || !elastic_address.empty()))
		return "cloud.takeover_command excludes cloud.aws.route_tables and cloud.aws.elastic_address";
	if (!elastic_address.empty() && routes.empty())
		return "cloud.aws.elastic_address needs cloud.aws.route_tables";
	return {};
}

daemon::ConfigKeys takeover_keys(daemon::Config &config)
{
	using namespace daemon;
	auto &out = config.of<TakeoverConfig>();
	const auto parse_new_route = [&out](const std::string &written) -> Result<TableRoute> {
		auto route = parse_table_route(written);
		if (route && std::ranges::count(out.routes, *route) != 0)
			return refuse(text('\'', written, "' is listed twice"));
		return route;
	};
	// clang-format off
	return {
		{"cloud.aws.route_tables", setting::list(out.routes, TakeoverConfig::route_limit_count, "route table ids", parse_new_route, format_route), "The active node of a pair points the route `0.0.0.0/0` of these tables, and its floating addresses, [at itself](../cluster/route-takeover.md). For another route, add its destination after a space: `rtb-0a1b2c3d ::/0`.", {.after = "cloud.aws"}},
		{"cloud.aws.elastic_address", setting::parsed(out.elastic_address, "allocation id", parse_allocation).shows(yaml_or_null(out.elastic_address)), "The active node of a pair associates this elastic address with its own SNAT address. The nodes can then be in [two zones](../cluster/route-takeover.md#two-zones).", {.after = "cloud.aws"}},
		{"cloud.takeover_command", setting::path(out.command).shows(yaml_or_null(out.command)), "Program that moves the routes and addresses of a pair in [another cloud](../cluster/route-takeover.md#other-clouds). It runs as root, with the argument `claim` or `check`.", {.after = "cloud"}},
	};
	// clang-format on
}

Result<> check_command(const TakeoverConfig &config)
{
	if (config.command.empty() || access(config.command.c_str(), X_OK) == 0)
		return {};
	return refuse(text("cloud.takeover_command: ", config.command, " is not an executable file"));
}

} // namespace neuwerk::takeover
