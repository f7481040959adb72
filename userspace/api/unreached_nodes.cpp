// Polls the Raft log positions of the members, and the reports of the data planes.
#include "api/unreached_nodes.h"

#include "base/text.h"

#include <thread>

namespace neuwerk::api {

std::vector<std::string> await_confirmed_nodes(const Services &services)
{
	using namespace std::chrono;
	constexpr milliseconds timeout(3000), pause(100);
	if (!services.cluster)
		return {};
	const std::uint64_t index = services.cluster->applied_index();
	for (const auto until = steady_clock::now() + timeout;; std::this_thread::sleep_for(pause)) {
		const bool is_last =
			steady_clock::now() >= until; // A silent member makes the next call slow.
		std::vector<std::string> missing = services.unconfirmed_data_planes();
		for (const ClusterNode &node : services.cluster->state().value_or(ClusterState()).nodes)
			if (!node.is_self && node.matched.value_or(0) < index)
				missing.push_back(text("member ", node.node_id, " (", node.endpoint, ')'));
		if (missing.empty() || is_last)
			return missing;
	}
}

} // namespace neuwerk::api
