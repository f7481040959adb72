// Simulates ordered streams, each with its own delay, until one end closes or is unplugged.
#include "world.h"

namespace neuwerk::distribution {

struct Connection final : Downlink, std::enable_shared_from_this<Connection> {
	Connection(Machine &from, Machine &to)
	    : client(from), server(to), number(from.world.connection_count++),
	      delay(1ms * (1 + from.world.random() % 40))
	{
	}

	// `event` happens at the other end, unless the cable is pulled before.
	void carry(std::function<void()> event)
	{
		client.world.after(delay, [self = shared_from_this(), event = std::move(event)] {
			if (!self->is_cut)
				event();
		});
	}
	void end_at_client(const Status &status)
	{
		if (client.dialled.get() != this)
			return;
		client.dialled.reset();
		client.subscriber->ended(status);
	}
	void end_at_server()
	{
		if (server.served.erase(shared_from_this()) != 0)
			server.distributor->closed(id);
	}
	void cut(Duration client_notices, Duration server_notices)
	{
		is_cut = true;
		client.world.after(client_notices, [self = shared_from_this()] {
			self->end_at_client({StatusCode::unavailable, "connection lost"});
		});
		client.world.after(server_notices, [self = shared_from_this()] { self->end_at_server(); });
	}

	void send(Frame frame) override
	{
		v1::ControlMessage message;
		message.ParseFromString(*frame);
		if (message.has_bundle() && std::exchange(is_unanswered, true))
			FAIL_CHECK(client.name, " is sent a bundle before it has answered the last");
		carry([this, message]() mutable {
			if (client.dialled.get() != this)
				return;
			v1::Manifest manifest;
			manifest.ParseFromString(message.bundle().manifest());
			if (!message.bundle().document().empty() &&
			    manifest.release().hash() == client.enforced.hash())
				FAIL_CHECK(client.name, " is sent the document that it has");
			if (client.meddle)
				client.meddle(message);
			client.subscriber->received(std::move(message));
		});
	}
	void close(const Status &status) override
	{
		carry([this, status] {
			end_at_client(status);
			end_at_server();
		});
	}

	Machine &client, &server;
	const std::uint64_t number;
	const Duration delay;
	Distributor::StreamId id = 0;
	bool is_cut = false, is_unanswered = false;
};

bool Machine::is_older(const std::shared_ptr<Connection> &a, const std::shared_ptr<Connection> &b)
{
	return a->number < b->number;
}

void Machine::dial(const std::string &address)
{
	dials.push_back(world.clock.now());
	Machine &server = world[address];
	dialled = std::make_shared<Connection>(*this, server);
	dialled->is_cut = !is_plugged || !server.is_plugged;
	if (dialled->is_cut)
		return;
	if (!server.distributor)
		return dialled->close({StatusCode::unavailable, "Connection refused"});
	server.served.insert(dialled);
	dialled->id =
		server.distributor->opened(*dialled, {name, setup.certified_as.value_or(setup.node_id)});
}

void Machine::send(v1::NodeMessage message)
{
	dialled->carry([connection = dialled, message = std::move(message)] {
		connection->is_unanswered &= !message.has_answer();
		if (connection->server.served.contains(connection))
			connection->server.distributor->received(connection->id, message);
	});
}

std::string Machine::parent_key() const
{
	return dialled ? dialled->server.name : "";
}

void Machine::hang_up()
{
	const auto connection = std::exchange(dialled, nullptr);
	connection->carry([connection] { connection->end_at_server(); });
}

void Machine::cut(Duration client_notices, Duration server_notices)
{
	if (dialled && !dialled->is_cut)
		dialled->cut(client_notices, server_notices);
	for (const auto &connection : served)
		if (!connection->is_cut)
			connection->cut(client_notices, server_notices);
}

void Machine::kill()
{
	cut(1ms, 1ms);
	subscriber.reset();
	distributor.reset();
	dialled.reset();
	served.clear();
}

void Machine::unplug()
{
	is_plugged = false;
	cut(13s, 20s);
}

} // namespace neuwerk::distribution
