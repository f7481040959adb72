// Probes the seeds of a member. A seed in another cluster means that two clusters exist where the operator
// intended one.
#pragma once

#include "base/loop_thread.h"
#include "cluster/enrolment/enrolment.h"

#include <atomic>
#include <chrono>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

namespace neuwerk::daemon {

struct SeenSeed {
	std::string seed; // as configured, or from DNS
	cluster::NodeSubject member;
};

// The state of this node that is compared with its seeds.
struct OwnCluster {
	std::string cluster_id;
	std::uint64_t epoch = 1;
	bool is_alone = false;    // no other node belongs to it
	bool stays_apart = false; // set by `neuwerkctl node take-over mine`
	std::string made;         // see own_records.h
};

struct SeedMismatch {
	std::string what;        // for an operator; empty: no mismatch
	bool is_fault = false;   // /ready fails, because this node may be in the wrong cluster
	bool has_choice = false; // `neuwerkctl node take-over` decides
	bool may_join = false;   // there are no user records, so the node joins automatically
};

[[nodiscard]] bool is_same_cluster(const OwnCluster &own, const cluster::NodeSubject &member);
// Compares this node with a seed:
//   1. Same cluster and epoch: no mismatch.
//   2. Same cluster, but one of the two was restored: the node in the older epoch must rejoin.
//   3. Another cluster, and this node has no peers: a fault. Without user records, the node may join.
//   4. Another cluster, and this node has peers: a warning, so that one wrong seed cannot stop a cluster.
[[nodiscard]] SeedMismatch compare_with_seed(const OwnCluster &own, const SeenSeed &seen);

using SeedProbe = std::function<Result<cluster::NodeSubject>(const std::string &cluster_listener)>;
// Returns the first reachable seed that is in another cluster or epoch, or nullopt.
[[nodiscard]] std::optional<SeenSeed> find_foreign_seed(const std::vector<std::string> &seeds,
							const OwnCluster &own, const SeedProbe &probe);

// Probes on its own thread, because an unreachable seed takes a second. Safe from every thread.
class SeedWatch {
public:
	static constexpr std::chrono::seconds period{10};
	// A listener logs every probe, so seeds that belong to this cluster are probed less often.
	static constexpr std::chrono::minutes slow_period{10};

	// Called on that thread; may block.
	struct Dependencies {
		std::function<std::vector<std::string>()> seeds; // the current seeds, without this node
		std::function<OwnCluster()> own;                 // without `made`
		std::function<std::string()> made;               // called only when needed
		SeedProbe probe = cluster::look_at_listener;
	};
	explicit SeedWatch(Dependencies deps);
	~SeedWatch(); // within a second
	SeedWatch(const SeedWatch &) = delete;
	SeedWatch &operator=(const SeedWatch &) = delete;

	[[nodiscard]] SeedMismatch mismatch() const; // as of the last probe

private:
	void probe_if_due();

	const Dependencies deps_;
	mutable std::mutex mutex_;
	SeedMismatch mismatch_;
	std::atomic<bool> is_stopping_ = false;
	Instant due_{};
	LoopThread thread_; // last: it uses the rest
};

} // namespace neuwerk::daemon
