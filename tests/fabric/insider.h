// Simulates a machine that has the shared key and its own node key, and sends arbitrary messages.
#pragma once

#include "world.h"

#include "cluster/fabric/messenger.h"

namespace neuwerk::fabric {

struct Insider {
	explicit Insider(World &world) : machine(world.add())
	{
		machine.impostor = [this](const Route &from, std::string_view frame) {
			(void)sessions.receive(from, frame);
		};
	}

	void tell(const Machine &victim, const wire::Message &message)
	{
		messenger.send({victim.status().node, victim.settings.endpoint}, message);
		machine.world.run(100ms);
	}

	void push(const Machine &victim, const std::string &map, const wire::Entry &entry)
	{
		wire::Message message;
		message.mutable_entries()->set_map(map);
		*message.mutable_entries()->add_entries() = entry;
		tell(victim, message);
	}

	// Returns an identity in SWIM's encoding, with an unused address.
	[[nodiscard]] static std::string identity(NodeId node, std::uint32_t generation)
	{
		return big_endian(node) + big_endian(generation, 4) + big_endian(9, 2) + '\4' +
		       big_endian(0xc0000201, 4);
	}

	[[nodiscard]] static std::string down(NodeId node, std::uint32_t generation)
	{
		return identity(node, generation) + big_endian(2, 3);
	}

	Machine &machine;
	Context context{machine.settings, machine, machine};
	Sessions sessions{context};
	Messenger messenger{context, sessions};
};

} // namespace neuwerk::fabric
