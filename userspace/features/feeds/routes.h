// Serves the feeds and their previews.
#pragma once

#include "api/http/routes.h"
#include "features/feeds/loader.h"
#include "features/feeds/repository.h"
#include "controller/sets/named/named_sets.h"

namespace neuwerk::feeds {

struct RouteDependencies {
	std::optional<Repository> &repository; // empty while the store is not open
	std::optional<Loader> &loader;         // likewise
	const daemon::NamedSets &sets;
	std::function<std::int64_t()> now_ms;
	std::function<DownloadOptions()> download_options;
	bool is_data_plane;
	std::function<bool()> is_policy_provisional; // It may be rolled back automatically.
};

void add_feed_routes(api::Routes &routes, state::Store &store, const RouteDependencies &deps);

// Returns what an operator should know about a feed and what is enforced instead, or the empty string.
[[nodiscard]] std::string problem_of(const Status &status);

} // namespace neuwerk::feeds
