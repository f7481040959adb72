// The compiled policies of the last generations: events name a generation, people want the names of its
// rules and the revision that it came from.
#pragma once

#include "policy/policy.h"

#include <atomic>
#include <cstdint>
#include <deque>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

namespace neuwerk::daemon {

// Which record a generation enforces.
struct PolicyOrigin {
	std::uint64_t revision = 0; // 0: no record (the first start), or not known
	std::string policy_id;
	std::int64_t since_ms = 0; // Unix time of its flip; 0: not known
};

// Safe from every thread.
class Generations {
public:
	static constexpr std::size_t kept_count = 64;

	// A number that is there already was never published (that failed): the new policy takes its place.
	void add(std::uint32_t generation, policy::CompiledPolicy policy, PolicyOrigin origin)
	{
		note_size(policy);
		const std::scoped_lock lock(mutex_);
		std::erase_if(kept_, [&](const Entry &entry) { return entry.generation == generation; });
		kept_.push_back({generation, std::move(policy), std::move(origin)});
		if (kept_.size() > kept_count)
			kept_.pop_front();
	}

	// The generation turned out to enforce this record: it was published before the records were read.
	void attribute(std::uint32_t generation, std::uint64_t revision, const std::string &policy_id)
	{
		const std::scoped_lock lock(mutex_);
		for (Entry &entry : kept_)
			if (entry.generation == generation)
				entry.origin = {revision, policy_id, entry.origin.since_ms};
	}

	// For names; a large policy has no tables here. nullopt: published by an earlier neuwerkd that left
	// no certain word of it, or longer ago than kept_count generations.
	[[nodiscard]] std::optional<policy::CompiledPolicy> find(std::uint32_t generation) const
	{
		const std::scoped_lock lock(mutex_);
		for (const Entry &entry : kept_)
			if (entry.generation == generation)
				return entry.policy;
		return std::nullopt;
	}

	[[nodiscard]] PolicyOrigin origin(std::uint32_t generation) const
	{
		const std::scoped_lock lock(mutex_);
		for (const Entry &entry : kept_)
			if (entry.generation == generation)
				return entry.origin;
		return {};
	}

private:
	struct Entry {
		std::uint32_t generation;
		policy::CompiledPolicy policy;
		PolicyOrigin origin;
	};

	// Of a large policy only the names stay. It frees memory when it comes and when it goes.
	void note_size(policy::CompiledPolicy &policy);

	std::atomic<bool> is_large_ = false; // the newest

	mutable std::mutex mutex_;
	std::deque<Entry> kept_;
};

} // namespace neuwerk::daemon
