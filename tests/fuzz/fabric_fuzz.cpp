// Fuzzes frames from an unknown peer, and payloads that are encrypted with the shared key. The member must
// not crash, must refuse the unknown peer's frames, and must keep working.
//
// Byte 0 selects the case. The same two members receive many inputs, so a finding may depend on earlier ones.
#include "../fabric/insider.h"

#include <cstdlib>

using namespace neuwerk;
using namespace neuwerk::fabric;

namespace {

constexpr unsigned inputs_per_world = 256;

void require(bool holds)
{
	if (!holds)
		std::abort();
}

struct Scene {
	Scene()
	{
		require(world.form() && world[0]->put("cache", "key", "value", 1h) &&
			world[0]->emit({"token.revoked"}));
		insider.emplace(world);
		insider->tell(world[0], {});
	}
	World world{2};
	std::optional<Insider> insider;
};

void deliver(Scene &scene, std::uint8_t choice, const std::string &bytes)
{
	Machine &member = scene.world[0];
	Insider &insider = *scene.insider;
	const Route route{member.settings.endpoint, TransportKind::stream},
		from{insider.machine.settings.endpoint};
	const Status before = member.status();
	const std::uint64_t refused = member.refused_frames();
	wire::Hello hello;
	switch (choice % 5) {
	case 0:
		member->receive(from, bytes);
		require(member.refused_frames() == refused + 1);
		return;
	case 1:
		return member->receive(
			from, seal_hello(insider.sessions.keys()[0], member.random_bytes(salt_bytes), bytes));
	case 2:
		hello.set_from(insider.context.node);
		*hello.mutable_record() = insider.context.sign("record", bytes);
		return member->receive(from,
				       seal_hello(insider.sessions.keys()[0], member.random_bytes(salt_bytes),
						  hello.SerializeAsString()));
	case 3: // behind a header that SWIM takes
		return insider.messenger.send_packet({before.node, route.endpoint},
						     big_endian(choice / 5 % 11 << 8, 2) +
							     Insider::identity(insider.context.node, 1) +
							     big_endian(0, 2) + big_endian(before.node) +
							     big_endian(before.generation, 4) + bytes,
						     TransportKind::stream);
	default:
		return insider.sessions.send(before.node, route, bytes);
	}
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t *bytes, std::size_t count)
{
	static std::optional<Scene> scene;
	static unsigned received_count = 0;
	if (count == 0)
		return 0;
	if (received_count++ % inputs_per_world == 0)
		scene.emplace();
	deliver(*scene, bytes[0], std::string(bytes + 1, bytes + count));
	scene->world.run(50ms);
	require(!scene->world[0].status().has_stopped && scene->world[0].events.size() == 1);
	return 0;
}
