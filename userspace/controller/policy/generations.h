// Keeps the recent compiled policies, to map the generation of an event to rule names and a revision.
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

// Identifies the record that a generation enforces.
struct PolicyOrigin {
	std::uint64_t revision = 0; // 0: no record (the first start), or not known
	std::string policy_id;
	std::int64_t since_ms = 0; // Unix time of its swap; 0: not known
};

// Thread-safe.
class Generations {
public:
	static constexpr std::size_t kept_count = 64;

	// Replaces an entry with the same number, which a failed swap has left.
	void add(std::uint32_t generation, policy::CompiledPolicy policy, PolicyOrigin origin)
	{
		note_size(policy);
		const std::scoped_lock lock(mutex_);
		std::erase_if(kept_, [&](const Entry &entry) { return entry.generation == generation; });
		kept_.push_back({generation, std::move(policy), std::move(origin)});
		if (kept_.size() > kept_count)
			kept_.pop_front();
	}

	// Sets the record of a generation that was activated before the store was read.
	void attribute(std::uint32_t generation, std::uint64_t revision, const std::string &policy_id)
	{
		const std::scoped_lock lock(mutex_);
		for (Entry &entry : kept_)
			if (entry.generation == generation)
				entry.origin = {revision, policy_id, entry.origin.since_ms};
	}

	// A large policy has only its names here. Returns nullopt for a generation that is older than the
	// last kept_count, or that an earlier neuwerkd activated without marking it in the cache.
	[[nodiscard]] std::optional<policy::CompiledPolicy> find(std::uint32_t generation) const
	{
		const std::scoped_lock lock(mutex_);
		for (const Entry &entry : kept_)
			if (entry.generation == generation)
				return entry.policy;
		return std::nullopt;
	}

	// The activator holds these tables anyway, so they cost no memory.
	void set_enforced(std::uint32_t generation, policy::CompiledPolicy tables)
	{
		const std::scoped_lock lock(mutex_);
		enforced_ = {generation, std::move(tables), {}};
	}

	// Returns the whole tables, also of a large policy, or nullopt if another generation is enforced.
	[[nodiscard]] std::optional<policy::CompiledPolicy> enforced(std::uint32_t generation) const
	{
		const std::scoped_lock lock(mutex_);
		return enforced_ && enforced_->generation == generation ? std::optional(enforced_->policy)
									: std::nullopt;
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

	// Drops the tables of a large policy. Memory is released when such a policy is added or replaced.
	void note_size(policy::CompiledPolicy &policy);

	std::atomic<bool> is_large_ = false; // the newest

	mutable std::mutex mutex_;
	std::deque<Entry> kept_;
	std::optional<Entry> enforced_;
};

} // namespace neuwerk::daemon
