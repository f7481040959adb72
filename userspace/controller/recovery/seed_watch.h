// Looks at who answers behind the seeds of a node that is a member already: one of another cluster means that
// two stand side by side where one was meant.
#pragma once

#include "base/clock.h"
#include "cluster/enrolment/enrolment.h"

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

namespace neuwerk::daemon {

struct SeenSeed {
	std::string seed; // as configured, or as DNS has it
	cluster::NodeSubject member;
};

// This node, as its seeds are compared with it.
struct OwnCluster {
	std::string cluster_id;
	std::uint64_t epoch = 1;
	bool is_alone = false;    // no other node belongs to it
	bool stays_apart = false; // a person said so: `neuwerkctl node take-over mine`
	std::string made;         // see own_records.h
};

struct Rift {
	std::string what;        // for an operator; empty: one cluster
	bool is_fault = false;   // /ready says no: this node may not be where it was meant to be
	bool has_choice = false; // `neuwerkctl node take-over` decides
	bool may_join = false;   // nothing of a person would be set aside: nobody has to be asked
};

[[nodiscard]] bool is_same_cluster(const OwnCluster &own, const cluster::NodeSubject &member);
//   the same cluster, the same epoch                no rift
//   the same, but one of the two was restored       whoever is in the older epoch has to come anew
//   another, and this node is alone in its own      a fault, or, where a person made nothing, a reason to
//   join another, and this node is one of several        a warning: one wrong line must not take down a
//   cluster
[[nodiscard]] Rift judge_seed(const OwnCluster &own, const SeenSeed &seen);

using SeedLook = std::function<Result<cluster::NodeSubject>(const std::string &cluster_listener)>;
// The first of `seeds` behind which another cluster, or another epoch, answers; nullopt: none of those that
// do.
[[nodiscard]] std::optional<SeenSeed> find_stranger(const std::vector<std::string> &seeds,
						    const OwnCluster &own, const SeedLook &look);

// On a thread of its own, since a silent seed takes a second. Safe from every thread.
class SeedWatch {
public:
	static constexpr std::chrono::seconds period{10};
	// A listener writes a line about everyone who only looks: one that is a member of this cluster is not
	// looked at again so soon.
	static constexpr std::chrono::minutes calm_period{10};

	// Called on that thread; may block.
	struct Parts {
		std::function<std::vector<std::string>()> seeds; // as of now, without this node itself
		std::function<OwnCluster()> own;                 // without `made`
		std::function<std::string()> made;               // asked for only where it matters
		SeedLook look = cluster::look_at_listener;
	};
	explicit SeedWatch(Parts parts);
	~SeedWatch(); // within a second
	SeedWatch(const SeedWatch &) = delete;
	SeedWatch &operator=(const SeedWatch &) = delete;

	[[nodiscard]] Rift rift() const; // as of the last look

private:
	void run();
	[[nodiscard]] bool is_stopping() const;

	const Parts parts_;
	mutable std::mutex mutex_;
	std::condition_variable changed_;
	Rift rift_;
	bool is_stopping_ = false;
	std::thread thread_;
};

} // namespace neuwerk::daemon
