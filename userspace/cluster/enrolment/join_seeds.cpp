// Expands the configured seeds into addresses.
#include "cluster/enrolment/join_seeds.h"

#include "base/node_endpoint.h"
#include "base/text.h"

#include <algorithm>

namespace neuwerk::cluster {

namespace {

constexpr std::chrono::seconds lookup_timeout{3}; // The retry takes twice as long.

bool is_service(std::string_view name)
{
	return name.starts_with('_');
}

std::string with_port(const std::string &seed)
{
	const bool is_bracketed = seed.ends_with(']');
	const bool has_port = !is_bracketed && seed.contains(':');
	return has_port ? seed : text(seed, ':', default_join_port);
}

Result<std::string> checked(const std::string &seed)
{
	std::string address = with_port(seed);
	if (auto endpoint = parse_node_endpoint(address); !endpoint)
		return fail(ErrorKind::invalid_argument,
			    text("join seed '", seed, "': ", endpoint.error().what));
	return address;
}

std::string address_of(const ServiceTarget &target)
{
	return text(target.host, ':', target.port);
}

} // namespace

Result<std::vector<ServiceTarget>> look_up_service(const std::string &name)
{
	return resolver::Resolver{.attempt_timeout = lookup_timeout, .searches_services = false}.servers_of(
		name);
}

Result<std::vector<std::string>> unfold_seeds(const std::vector<std::string> &configured,
					      const ServiceLookup &look_up)
{
	std::vector<std::string> seeds;
	const auto add = [&seeds](std::string seed) {
		if (seeds.size() < seed_limit_count && std::ranges::find(seeds, seed) == seeds.end())
			seeds.push_back(std::move(seed));
	};
	std::optional<Error> failure;
	for (const auto &entry : configured) {
		if (!is_service(entry)) {
			auto seed = NW_TRY(checked(entry));
			add(std::move(seed));
			continue;
		}
		auto targets = look_up(entry);
		if (!targets) {
			failure = std::move(targets.error());
			continue;
		}
		resolver::sort_by_priority(*targets);
		for (const auto &target : *targets)
			add(address_of(target));
	}
	if (seeds.empty() && failure)
		return std::unexpected(std::move(*failure));
	return seeds;
}

} // namespace neuwerk::cluster
