// Runs the members of a leaderless cluster in one thread, with a seeded network, clocks and disks.
#pragma once

#include "oracle.h"

#include "cluster/leaderless/replicator.h"

#include <deque>
#include <random>

namespace neuwerk::leaderless::simulation {

inline constexpr std::int64_t hour_ms = 3'600'000, day_ms = 24 * hour_ms;

struct World;

struct Node final : Host, Storage {
	Node(World &in, Id index);

	void restart();
	// Returns false if the disk refuses it.
	bool write(const std::string &name, Kind kind = Kind::value, std::string value = "");
	[[nodiscard]] std::string value_of(const std::string &name) const; // "absent" if there is none
	void tick();

	[[nodiscard]] Instant now() const override;
	[[nodiscard]] std::int64_t now_ms() const override;
	[[nodiscard]] Id random_id() override;
	void send(Id member, std::string message) override;
	[[nodiscard]] Result<Content> read(Id version) const override;
	[[nodiscard]] Result<> commit(const Commit &commit, const Replica &after) override;

	World &world;
	const Id id;
	std::size_t partition = 0;
	std::int64_t clock_ahead_ms = 0;
	bool is_disk_full = false;
	Disk disk, snapshot;
	WriteSet ever_received;
	std::map<std::uint64_t, std::size_t> writes_by_sequence; // of this process
	std::unique_ptr<Replica> replica;
	std::unique_ptr<Replicator> replicator;
};

struct World {
	World(std::uint64_t seed, std::size_t node_count);

	[[nodiscard]] std::size_t below(std::size_t count);
	void run(std::int64_t duration_ms);
	// Ends all faults, and allows 10 s for convergence. Returns the first broken promise, or nothing.
	[[nodiscard]] std::string heal_and_check();
	void report(const std::string &promise);

	struct Message {
		Id from, to;
		std::string bytes;
	};
	std::mt19937_64 random;
	std::int64_t true_ms = 1'800'000'000'000;
	std::size_t loss_percent = 0;
	std::multimap<std::int64_t, Message> in_flight; // by arrival
	Oracle oracle;
	std::string broken;
	std::deque<Node> nodes;
};

} // namespace neuwerk::leaderless::simulation
