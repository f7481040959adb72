// Detects a seed that names the cluster port instead of the adjacent join port.
#include "cluster/enrolment/seed_listeners.h"

#include "base/text.h"

#include <algorithm>

namespace neuwerk::cluster {

namespace {

std::string explain(const std::string &seed)
{
	return text(seed, " is a cluster listener and does not accept join requests; the join listener is ",
		    join_listener_of(seed), " unless that node's join_bind says otherwise");
}

} // namespace

JoinAnswer SeedListeners::call(const std::string &seed, const JoinRequest &request)
{
	auto answer = call_(seed, request);
	wrong_.erase(seed);
	if (answer || answer.error().status != JoinStatus::unavailable || !look_(seed))
		return answer;
	wrong_.insert(seed);
	return std::unexpected(JoinRefusal{JoinStatus::unavailable, explain(seed)});
}

bool SeedListeners::are_wrong(const std::vector<std::string> &seeds) const
{
	return std::ranges::all_of(seeds, [this](const std::string &seed) { return wrong_.contains(seed); });
}

std::string SeedListeners::remedy(const std::vector<std::string> &seeds)
{
	std::string words = "join: ";
	for (const std::string &seed : seeds)
		words += text(&seed == &seeds.front() ? "" : "; ", explain(seed));
	return text(words, ": correct cluster.join_seed");
}

} // namespace neuwerk::cluster
