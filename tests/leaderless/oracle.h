// Records every write of a simulation, and checks the outcome without using version vectors or timestamps.
#pragma once

#include "cluster/leaderless/replica.h"

#include <bitset>

namespace neuwerk::leaderless::simulation {

inline constexpr std::size_t write_limit_count = 256;
using WriteSet = std::bitset<write_limit_count>;

struct Write {
	std::string name;
	Kind kind;
	WriteSet past; // the writes of this name that had reached the writer's disk
	bool is_edit;  // The record existed there.
	std::int64_t true_ms;
	bool has_true_clock;
};

struct Disk {
	std::map<Id, Item> items;
	WriteSet received; // also writes that later ones have replaced
};

[[nodiscard]] std::size_t index_of(const Item &item); // in Oracle::writes

struct Oracle {
	std::vector<Write> writes;
	WriteSet surviving; // on some disk when the faults end
	bool had_slow_clock = false;

	// Returns the broken promise, or nothing.
	[[nodiscard]] std::string check(const Replica &replica, const Disk &disk) const;

private:
	[[nodiscard]] std::vector<std::size_t> select(const std::string &name, bool only_unreplaced) const;
	[[nodiscard]] std::string check_record(const std::string &name, const Item *winner) const;
	[[nodiscard]] std::string check_deletions(std::size_t winner) const;
	[[nodiscard]] std::string check_policy(const Versions &history, const Disk &disk) const;
	[[nodiscard]] bool is_later(const Write &a, const Write &b) const;
};

} // namespace neuwerk::leaderless::simulation
