// Tests the protection against an attacker on the network, and against one with the shared key.
#include "insider.h"

#include "cluster/fabric/keys.h"
#include "cluster/fabric/replicated_map.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::fabric;

namespace {

struct Captured {
	std::size_t from;
	TransportKind way;
	std::string frame;
};

// Records the frames that the first of three members receives while they join and write.
std::vector<Captured> capture(World &world)
{
	std::vector<Captured> frames;
	world.filter = [&](auto from, auto to, TransportKind way, const std::string &frame) {
		if (to == 0)
			frames.push_back({from, way, frame});
		return false;
	};
	REQUIRE(world.form());
	REQUIRE(world[1]->put("cache", "a-marked-key", "a-marked-value", 1h));
	REQUIRE(world[1]->emit({"custom.marked", "a-marked-subject"}));
	world.run(5s);
	world.filter = [](const auto &...) { return true; };
	world.run(10ms);
	return frames;
}

wire::Entry event_by(const Context &signer, const std::string &topic, std::uint64_t sequence)
{
	wire::Event event;
	event.set_topic(topic);
	event.set_sequence(sequence);
	event.set_stamp(stamp_at(signer.host.wall_ms()));
	wire::Entry entry;
	entry.set_key(big_endian(signer.node) + big_endian(0) + big_endian(sequence));
	entry.set_value(signer.sign("event", event.SerializeAsString()).SerializeAsString());
	entry.set_stamp(event.stamp());
	entry.set_origin(signer.node);
	entry.set_expires_ms(signer.host.wall_ms() + 24h / 1ms);
	return entry;
}

} // namespace

TEST_CASE("frames show nothing; replayed, cut or altered they are refused and counted")
{
	World world(3);
	const std::vector<Captured> frames = capture(world);
	const std::uint64_t before = world[0].refused_frames();
	for (const auto &[from, way, frame] : frames) {
		for (const std::string &secret :
		     {std::string("marked"), world[0].settings.shared_keys[0], world[1].settings.name})
			CHECK(!frame.contains(secret));
		std::string altered = frame;
		altered[world.random() % frame.size()] ^= 0x20;
		for (const std::string &sent :
		     {frame, altered, frame.substr(0, 1 + world.random() % (frame.size() - 1))})
			world.inject(from, 0, way, sent);
	}
	world.run(10ms);
	CHECK(frames.size() > 50);
	CHECK(world[0].refused_frames() - before == 3 * frames.size());
	CHECK(world[0].status().counters.replayed == frames.size());
}

TEST_CASE("a restarted member ignores replayed frames")
{
	World world(3);
	const std::vector<Captured> frames = capture(world);
	world[0].start();
	for (const auto &[from, way, frame] : frames)
		world.inject(from, 0, way, frame);
	world.run(1s);
	CHECK(world[0].status().up_count == 0);
	CHECK(!world[0].read("a-marked-key"));
	CHECK(world[0].status().counters.unauthentic > 0);
}

TEST_CASE("a member cannot impersonate another")
{
	World world(2);
	REQUIRE(world.form());
	const Status victim = world[1].status();
	Insider insider(world);
	const Recipient listener{world[0].status().node, world[0].settings.endpoint};
	const FabricKey &key = insider.sessions.keys()[0];

	SUBCASE("not in a packet of its own")
	{
		const std::string gossip = big_endian(0x0800, 2) +
					   Insider::identity(victim.node, victim.generation + 1) +
					   big_endian(0, 2) + big_endian(listener.node) +
					   big_endian(world[0].status().generation, 4);
		insider.messenger.send_packet(listener, gossip);
		world.run(100ms);
		CHECK(world[0].status().counters.malformed == 1);
	}
	SUBCASE("not in a frame with the other's name")
	{
		world.filter = [&](auto from, auto, TransportKind, const std::string &frame) {
			if (from == 2 && !read_header(frame)->is_hello)
				world.inject(1, 0, TransportKind::datagram,
					     frame.substr(0, 4) + big_endian(victim.node) + frame.substr(12));
			return false;
		};
		insider.tell(world[0], {});
		CHECK(world[0].status().counters.unauthentic == 1);
	}
	SUBCASE("not with a record of its own making")
	{
		wire::NodeRecord record = insider.sessions.own_record();
		record.set_generation(victim.generation + 1);
		wire::Hello hello;
		hello.set_from(victim.node);
		*hello.mutable_record() = insider.context.sign("record", record.SerializeAsString());
		for (const std::string &signer :
		     {insider.machine.settings.node_key.public_key, world[1].settings.node_key.public_key}) {
			hello.mutable_record()->set_public_key(signer);
			for (const std::size_t to : {0, 1})
				world.inject(2, to, TransportKind::datagram,
					     seal_hello(key, world[2].random_bytes(salt_bytes),
							hello.SerializeAsString()));
		}
		world.run(100ms);
		CHECK(world[0].status().counters.refused_records == 2);
	}
	world.run(20s);
	CHECK(world[1].status().generation == victim.generation);
	CHECK(world.count(Notice::Kind::renamed) + world.count(Notice::Kind::down) == 0);
}

TEST_CASE("no member forges, deletes or crowds out an event")
{
	World world(2);
	world.first_guest = 2;
	REQUIRE(world.form());
	Insider insider(world);
	const Context trusted(world[1].settings, world[1], world[1]);
	const wire::Entry genuine = event_by(trusted, "block.ip", 1);
	insider.push(world[0], "/events", genuine); // anybody may pass it on
	REQUIRE(world[0].events.size() == 1);

	wire::Entry forged = event_by(trusted, "block.ip", 2), deletion = genuine;
	forged.mutable_value()->back() ^= 1;
	deletion.set_stamp(genuine.stamp() + 1);
	deletion.set_expires_ms(0);
	for (const wire::Entry &entry : {forged, deletion, event_by(insider.context, "block.ip", 1),
					 event_by(insider.context, "custom.flood", 1)})
		insider.push(world[0], "/events", entry);
	CHECK(world[0].status().counters.refused_entries == 4);

	wire::Message message;
	wire::Summary::Map &map = *message.mutable_summary()->add_maps();
	map.set_name("/events");
	map.set_horizon(stamp_at(world[0].wall_ms()));
	insider.tell(world[0], message);
	world[1].start();
	world.run(5s);
	CHECK(world.all([](const Machine &each) { return each.events.size() == 1; }));
}
