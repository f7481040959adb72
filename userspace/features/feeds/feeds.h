// Runs the feeds of a node with a store: it loads their entries, and on one node it downloads them.
#pragma once

#include "base/loop_thread.h"
#include "controller/modes/raft/cluster_node.h"
#include "features/feeds/loader.h"
#include "features/feeds/scheduler.h"

namespace neuwerk::daemon {

class Blocklist;
class DistributionNode;
struct ConfigSection;

struct FeedsConfig {
	std::string proxy, ca_file;
	std::uint32_t timeout_s = 120;
};

class Feeds final : public Component {
public:
	using Dependencies = Needs<ClusterNode, NamedSets, Blocklist, DistributionNode>;
	static const ConfigSection config_section;
	static constexpr Duration tick_period = std::chrono::seconds(1);

	Feeds(Context &context, ClusterNode &cluster, NamedSets &sets, Blocklist &blocklist,
	      DistributionNode &distribution)
	    : context_(context), cluster_(cluster), sets_(sets), blocklist_(blocklist),
	      distribution_(distribution)
	{
	}

	Result<> start(Phase phase) override;
	void stop() override;
	void add_routes(api::Routes &routes, api::Services &services) override;
	void add_checks(Checks &checks) const override;
	void add_metrics(MetricsPage &page) const override;

	// The feeds as of the last second. Safe from every thread.
	[[nodiscard]] std::shared_ptr<const std::vector<feeds::StoredFeed>> recent() const;

private:
	void open();
	void load();
	void read_records();
	void tick();
	void wake();
	[[nodiscard]] bool is_policy_provisional() const;
	[[nodiscard]] feeds::DownloadOptions download_options() const;

	Context &context_;
	ClusterNode &cluster_;
	NamedSets &sets_;
	Blocklist &blocklist_;
	DistributionNode &distribution_;
	LoopThread thread_; // The watches post to it.
	std::atomic<bool> is_woken_ = false, has_changes_ = true;
	std::optional<feeds::Loader> loader_;
	std::optional<feeds::Repository> repository_;
	std::optional<feeds::Scheduler> scheduler_;
	std::vector<std::shared_ptr<state::Store::Watch>> watches_;
	std::mutex read_mutex_; // keeps an older reading from replacing a newer one
	mutable std::mutex mutex_;
	std::shared_ptr<const std::vector<feeds::StoredFeed>> recent_ =
		std::make_shared<const std::vector<feeds::StoredFeed>>();
};

} // namespace neuwerk::daemon
