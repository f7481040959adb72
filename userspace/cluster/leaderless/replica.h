// Holds one member's versions of all records. Time, randomness and the disk are injected.
#pragma once

#include "base/clock.h"
#include "cluster/leaderless/version.h"

#include <array>
#include <optional>
#include <set>
#include <unordered_map>

namespace neuwerk::leaderless {

class Replica;

class Host : public Clock {
public:
	[[nodiscard]] virtual std::int64_t now_ms() const = 0; // Unix time
	[[nodiscard]] virtual Id random_id() = 0;
	virtual void send(Id member, std::string message) = 0; // It may be lost, repeated or reordered.

	// Each status carries this to the other members.
	[[nodiscard]] virtual std::string introduction() const
	{
		return {};
	}
	// No version is exchanged with a member unless this returns true for its last introduction.
	[[nodiscard]] virtual bool admits(Id /*member*/, const std::string & /*introduction*/)
	{
		return true;
	}
};

struct Commit {
	std::vector<Item> added;
	std::vector<Id> removed;
	std::map<std::string, Versions> before; // of each name that changes
};

class Storage {
public:
	virtual ~Storage() = default;
	[[nodiscard]] virtual Result<Content> read(Id version) const = 0;
	// Stores all of it durably, or nothing. `after` already shows the change.
	[[nodiscard]] virtual Result<> commit(const Commit &commit, const Replica &after) = 0;
	// Convert what only this node can read.
	virtual void prepare_to_send(Content &) const {}
	virtual void prepare_to_store(Content &) const {}
};

// For one thread.
class Replica {
public:
	static constexpr std::size_t bucket_count = 256;
	static constexpr std::size_t name_limit_count = 500'000; // including deleted records
	struct Bucket {
		std::set<Id> ids;
		std::uint64_t digest = 0;
	};
	using Table = std::map<std::string, Versions, std::less<>>;

	Replica(Host &host, Storage &storage);

	void load(Versions stored); // replaces what is in memory
	// Each item needs a name, a kind and its content. A stamp and a revision are optional.
	[[nodiscard]] Result<> write(std::vector<Item> items);
	[[nodiscard]] Result<> merge(std::vector<Item> items); // of other members
	// Returns the ids that merge() would keep of these versions of one name, the newest revision first.
	[[nodiscard]] std::vector<Id> wanted(const Versions &offered) const;

	// Protects this node's defaults against those of nodes that join later.
	[[nodiscard]] Result<> promote_defaults();
	// Gives versions from the future the time at which this node got them. If that is unknown, they
	// lose to all concurrent writes.
	[[nodiscard]] Result<> correct_timestamps(const std::string &name);
	// Makes each revision of the policy lose to every concurrent one. They stay in the history.
	[[nodiscard]] Result<> yield_policy();
	[[nodiscard]] Result<> remove_expired();

	[[nodiscard]] const Versions &versions_of(std::string_view name) const;
	[[nodiscard]] const Version *find(Id id) const;
	[[nodiscard]] std::uint64_t digest() const;
	[[nodiscard]] const Table &table() const
	{
		return table_;
	}
	[[nodiscard]] const Bucket &bucket(std::size_t index) const
	{
		return buckets_.at(index);
	}
	[[nodiscard]] Id writer() const
	{
		return writer_;
	}
	[[nodiscard]] std::uint64_t sequence() const // increases with each commit
	{
		return sequence_;
	}

private:
	struct Known {
		std::string name;
		std::optional<Instant> since; // unknown after a restart
	};
	void replace(const std::string &name, Versions versions);
	[[nodiscard]] Result<> apply(Table changed, std::vector<Item> items);
	[[nodiscard]] Result<> reissue(Version changed);

	Host &host_;
	Storage &storage_;
	const Id writer_;
	std::uint64_t counter_ = 0, sequence_ = 1, digest_ = 0;
	Table table_;
	std::unordered_map<Id, Known> known_;
	std::set<Id> provisional_;
	std::array<Bucket, bucket_count> buckets_;
};

} // namespace neuwerk::leaderless
