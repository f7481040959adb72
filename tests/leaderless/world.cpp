// Delivers messages, and checks the promises that must hold at every moment.
#include "world.h"

#include "base/text.h"
#include "cluster/leaderless/history.h"

#include <algorithm>

namespace neuwerk::leaderless::simulation {

Node::Node(World &in, Id index) : world(in), id(index)
{
	restart();
}

void Node::restart()
{
	Versions stored;
	for (const auto &[version_id, item] : disk.items)
		stored.push_back(item.version);
	replica = std::make_unique<Replica>(*this, *this);
	replica->load(std::move(stored));
	replicator = std::make_unique<Replicator>(*this, *this, *replica);
	writes_by_sequence.clear();
}

bool Node::write(const std::string &name, Kind kind, std::string value)
{
	std::vector<Write> &writes = world.oracle.writes;
	const std::size_t index = writes.size();
	WriteSet past;
	for (std::size_t i = 0; i < index; i++)
		past[i] = disk.received[i] && writes[i].name == name;
	writes.push_back({name, kind, past, winner_of(replica->versions_of(name)) != nullptr, ++world.true_ms,
			  clock_ahead_ms == 0});
	Item item{{.name = name, .kind = kind}, {{"write", text(index)}, {"value", std::move(value)}}};
	if (name == policy_name)
		item.version.revision = {.document_hash = index,
					 .conflicts = conflicts_of(replica->versions_of(name))};
	if (!replica->write({std::move(item)}))
		return false;
	if (!disk.received[index])
		world.report("an acknowledged write is not on the disk");
	if (kind != Kind::provisional)
		writes_by_sequence[replica->sequence()] = index;
	return true;
}

std::string Node::value_of(const std::string &name) const
{
	const Version *winner = winner_of(replica->versions_of(name));
	return winner ? disk.items.at(winner->id).content.at("value") : "absent";
}

void Node::tick()
{
	std::set<Id> peers;
	for (const Node &other : world.nodes) // Some partitions are noticed, and others are not.
		if (other.id != id && other.partition / 2 == partition / 2)
			peers.insert(other.id);
	replicator->set_peers(peers);
	replicator->tick();
	for (const auto &[peer, status] : replicator->peers())
		for (const auto &[sequence, index] : writes_by_sequence)
			if (sequence <= status.stored_sequence && !world.nodes[peer].ever_received[index])
				world.report("a member counts as a copy without having the write");
}

Instant Node::now() const
{
	return Instant(std::chrono::milliseconds(world.true_ms));
}

std::int64_t Node::now_ms() const
{
	return world.true_ms + clock_ahead_ms; // No majority corrects it, which is the harder case.
}

Id Node::random_id()
{
	return world.random();
}

void Node::send(Id member, std::string message)
{
	const auto deliver_within = [&](std::size_t delay_ms) {
		world.in_flight.emplace(world.true_ms + 1 + static_cast<std::int64_t>(world.below(delay_ms)),
					World::Message{id, member, message});
	};
	if (world.nodes[member].partition != partition || world.below(100) < world.loss_percent)
		return;
	deliver_within(40);
	if (world.below(200) < world.loss_percent)
		deliver_within(2000);
}

Result<Content> Node::read(Id version) const
{
	if (!disk.items.contains(version))
		return fail(ErrorKind::not_found, "no such version");
	return disk.items.at(version).content;
}

Result<> Node::commit(const Commit &commit, const Replica &)
{
	if (is_disk_full)
		return fail(ErrorKind::resource_exhausted, "the disk is full");
	for (const Id removed : commit.removed)
		disk.items.erase(removed);
	for (const Item &item : commit.added) {
		disk.items[item.version.id] = item;
		disk.received |= world.oracle.writes[index_of(item)].past;
		disk.received.set(index_of(item));
		if (world.oracle.writes[index_of(item)].kind == Kind::value && id == 0 &&
		    item.version.stamp_ms > world.true_ms + hour_ms / 2)
			world.report("node 0, whose clock is right, stored a write from the future");
	}
	ever_received |= disk.received;
	return {};
}

World::World(std::uint64_t seed, std::size_t node_count) : random(seed)
{
	for (Id id = 0; id < node_count; id++)
		nodes.emplace_back(*this, id);
}

std::size_t World::below(std::size_t count)
{
	return random() % count;
}

void World::report(const std::string &promise)
{
	if (broken.empty())
		broken = promise;
}

void World::run(std::int64_t duration_ms)
{
	constexpr std::int64_t tick_ms = 250;
	for (const std::int64_t end_ms = true_ms + duration_ms; true_ms < end_ms;) {
		std::ranges::for_each(nodes, &Node::tick);
		const std::int64_t until_ms = std::min(end_ms, true_ms + tick_ms);
		while (!in_flight.empty() && in_flight.begin()->first <= until_ms) {
			const auto next = in_flight.extract(in_flight.begin());
			true_ms = std::max(true_ms, next.key());
			Replicator &receiver = *nodes[next.mapped().to].replicator;
			receiver.receive(next.mapped().from, next.mapped().bytes);
			receiver.tick();
		}
		true_ms = until_ms;
	}
}

std::string World::heal_and_check()
{
	loss_percent = 0;
	for (Node &node : nodes) {
		node.partition = 0;
		node.clock_ahead_ms = 0;
		node.is_disk_full = false;
	}
	run(10'000);
	for (const Node &node : nodes) {
		oracle.surviving |= node.disk.received;
		std::uint64_t digest = 0;
		for (const auto &[id, item] : node.disk.items)
			digest ^= id;
		if (digest != node.replica->digest())
			report("the memory differs from the disk");
		if (digest != nodes[0].replica->digest())
			report("the members have not converged");
	}
	for (const Node &node : nodes)
		if (broken.empty())
			report(oracle.check(*node.replica, node.disk));
	return broken;
}

} // namespace neuwerk::leaderless::simulation
