// A cluster of cores in memory, for tests: disks that lose nothing, and a network that is a queue.
//
// The turn below does what the driver must do, in its simplest form and in the same order.
#pragma once

#include "store/consensus/core.h"

#include <doctest/doctest.h>

#include <deque>
#include <iostream>
#include <map>
#include <memory>
#include <set>

namespace neuwerk::consensus {

// What a node keeps: its log, and what it has applied.
class MemoryDisk final : public CoreStorage {
public:
	HardState hard;
	Configuration members; // as of `applied`
	std::deque<LogEntry> log;
	Index compacted = 0; // the last entry that is gone, and its term
	Term compacted_term = 0;
	Index applied = 0;
	std::vector<std::string> commands; // that were applied: the state machine
	bool image_at_hand = true;
	bool tells_stderr = false; // why the core aborts

	HardState hard_state() const override
	{
		return hard;
	}
	Configuration configuration() const override
	{
		return members;
	}
	Index first_index() const override
	{
		return compacted + 1;
	}
	Index last_index() const override
	{
		return compacted + log.size();
	}
	std::optional<Term> term_of(Index index) const override
	{
		if (index == compacted)
			return compacted_term;
		if (index < compacted || index > last_index())
			return std::nullopt;
		return log[index - first_index()].term;
	}
	bool read(Index from, Index until, std::uint64_t bytes_max,
		  const std::function<void(LogEntry)> &take) override
	{
		if (from < first_index())
			return false;
		std::uint64_t bytes = 0;
		for (Index index = from; index < until; index++) {
			const LogEntry &entry = log[index - first_index()];
			bytes += entry.data.size();
			if (index > from && bytes > bytes_max)
				break;
			take(entry);
		}
		return true;
	}
	std::optional<SnapshotInfo> snapshot(Index at_least, NodeId) override
	{
		if (!image_at_hand || applied < at_least)
			return std::nullopt;
		return SnapshotInfo{applied, *term_of(applied), members, "image"};
	}
	void on_log(bool is_warning, std::string_view text) override
	{
		if (is_warning && tells_stderr && text.find("panicked") != text.npos)
			std::cerr << text << std::endl;
	}

	// Replaces what lies behind the first of them.
	void append(const std::vector<LogEntry> &entries)
	{
		for (const LogEntry &entry : entries) {
			REQUIRE(entry.index > compacted);
			REQUIRE(entry.index <= last_index() + 1);
			log.resize(entry.index - first_index());
			log.push_back(entry);
		}
	}
	// Forgets the entries up to what is applied.
	void compact()
	{
		compacted_term = *term_of(applied);
		log.erase(log.begin(), log.begin() + static_cast<std::ptrdiff_t>(applied - compacted));
		compacted = applied;
	}
};

struct CoreNode {
	MemoryDisk disk;
	std::optional<Core> core; // nothing: the node is down
	std::vector<Read> reads;
	bool was_joint = false;
};

class CoreCluster {
public:
	// Voters with these ids. The seed makes every run the same. Entry 1 stands for their founding and is
	// in nobody's log: who joins later knows of no members and must be sent a snapshot.
	explicit CoreCluster(const std::vector<NodeId> &voters)
	{
		Core::seed(7);
		for (const NodeId id : voters) {
			MemoryDisk &disk = nodes[id].disk;
			disk.members.voters = voters;
			disk.hard = {.term = 1, .vote = 0, .commit = 1};
			disk.compacted = disk.applied = 1;
			disk.compacted_term = 1;
		}
		for (const NodeId id : voters)
			start(id);
	}

	void start(NodeId id)
	{
		CoreNode &node = nodes[id];
		auto core = Core::create({.self = id, .applied = node.disk.applied}, node.disk);
		REQUIRE(core);
		node.core.emplace(std::move(*core));
	}
	Core &core(NodeId id)
	{
		return *nodes.at(id).core;
	}
	MemoryDisk &disk(NodeId id)
	{
		return nodes.at(id).disk;
	}

	// Time passes; after each tick everything that was sent arrives.
	void tick(int count)
	{
		for (; count > 0; count--) {
			for (auto &[id, node] : nodes)
				if (node.core)
					node.core->tick();
			settle();
		}
	}
	void settle()
	{
		for (auto &[id, node] : nodes)
			turn(id);
		while (!wire.empty()) {
			const Message message = std::move(wire.front());
			wire.pop_front();
			const auto to = nodes.find(message.to);
			if (to == nodes.end() || !to->second.core || cut_off.contains(message.to) ||
			    cut_off.contains(message.from))
				continue;
			(void)to->second.core->step(message);
			turn(message.to);
		}
	}
	// Lets time pass until one of those that are connected leads.
	NodeId elect()
	{
		constexpr int election_limit_ticks = 400;
		for (int i = 0; i < election_limit_ticks; i++) {
			for (auto &[id, node] : nodes)
				if (node.core && !cut_off.contains(id) &&
				    node.core->status().role == Role::leader)
					return id;
			tick(1);
		}
		FAIL("nobody was elected");
		return 0;
	}
	Core::Outcome propose(NodeId id, std::string_view command)
	{
		const auto outcome = core(id).propose({&command, 1});
		settle();
		return outcome;
	}
	Core::Outcome change(NodeId id, const std::vector<MemberChange> &steps)
	{
		const auto outcome = core(id).propose_change(steps);
		settle();
		return outcome;
	}

	std::map<NodeId, CoreNode> nodes;
	std::set<NodeId> cut_off;
	std::deque<Message> wire;

private:
	void send(std::vector<Message> &messages)
	{
		wire.insert(wire.end(), messages.begin(), messages.end());
	}
	void apply(CoreNode &node, const std::vector<LogEntry> &entries)
	{
		for (const LogEntry &entry : entries) {
			REQUIRE(entry.index == node.disk.applied + 1);
			node.disk.applied = entry.index;
			if (entry.kind == EntryKind::configuration) {
				const auto members = node.core->apply_change(entry);
				if (!members) { // it does not fit: no node does anything
					REQUIRE(members.error().kind == ErrorKind::conflict);
					continue;
				}
				CHECK(*members == node.core->configuration());
				node.disk.members = *members;
				node.was_joint |= !members->outgoing.empty();
			} else if (!entry.data.empty()) {
				node.disk.commands.push_back(entry.data);
			}
		}
	}
	void install(CoreNode &node, const SnapshotInfo &snapshot)
	{
		CHECK(snapshot.token == "image");
		node.disk.log.clear();
		node.disk.compacted = node.disk.applied = snapshot.index;
		node.disk.compacted_term = snapshot.term;
		node.disk.members = snapshot.configuration;
		for (const auto &[id, other] : nodes) // the image travels beside the message
			if (other.core && other.disk.applied == snapshot.index && &other != &node)
				node.disk.commands = other.disk.commands;
	}
	void turn(NodeId id)
	{
		CoreNode &node = nodes.at(id);
		if (!node.core)
			return;
		while (auto ready = node.core->ready()) {
			if (!ready->messages_wait)
				send(ready->messages);
			if (ready->snapshot)
				install(node, *ready->snapshot);
			node.disk.append(ready->entries);
			if (ready->hard_state)
				node.disk.hard = *ready->hard_state;
			if (ready->messages_wait)
				send(ready->messages);
			apply(node, ready->committed);
			node.reads.insert(node.reads.end(), ready->reads.begin(), ready->reads.end());
			auto light = node.core->advance();
			if (light.commit)
				node.disk.hard.commit = *light.commit;
			apply(node, light.committed);
			node.core->applied(node.disk.applied);
			send(light.messages);
		}
	}
};

} // namespace neuwerk::consensus
